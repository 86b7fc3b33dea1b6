import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import { table } from "../support/tables.ts";

const source = join(projectRoot, "src");
/** Generated code, and help texts, which describe commands instead of advising one. */
const notAdvice = /^(gen|api\/fields|cli\/help)\//;

/** The commands that act on whatever is current, and the flags that say what is meant instead. */
const rules = [
  { command: /^skep (stack )?rollback\b/, needs: / --(to|cancel) / },
  { command: /^skep service (rollback|update .*--rollback\b)/, needs: / --(to|if-revision) / },
  { command: /^skep service resume\b/, needs: / --if-revision / },
  // Without a stack, the command would use the folder's, although the message may be about a preview.
  { command: /^skep env (set|unset|import) .*\$\{/, needs: / -p / },
];

function bareCommands(code: string): string[] {
  const plain = code.replace(/^\s*(\/\/|\/?\*).*/gm, "");
  return [...plain.matchAll(/skep (?:\$\{[^}\n]*\}|[^`"'<\\\n])*/g)]
    .map(([text]) => text)
    .filter((text) => rules.some(({ command, needs }) => command.test(text) && !needs.test(text)));
}

describe("the advice in the source", () => {
  it("names the release, revision or stack that it means (style.md)", () => {
    const bare = readdirSync(source, { recursive: true, encoding: "utf8" })
      .filter((path) => /\.tsx?$/.test(path) && !notAdvice.test(path))
      .flatMap((path) =>
        bareCommands(readFileSync(join(source, path), "utf8")).map((text) => `${path}: ${text}`),
      );
    assert.deepEqual(bare, []);
  });
});

table("the search for bare commands", (code: string) => bareCommands(code).length, {
  "finds a rollback": ['warn("run `skep rollback shop` or see --to 3")', 1],
  "finds a resume": ['warn("run `skep service resume web`")', 1],
  "passes a named release": ['warn("run `skep stack rollback shop --cancel 3`")', 0],
  "passes a comment": ["// Runs `skep service rollback`.", 0],
});
