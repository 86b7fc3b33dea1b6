import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { clauseLengthMax, clausesOf, layOutMessage } from "../../src/base/message-layout.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";

const source = join(projectRoot, "src");
/** Their texts go into the reference pages, or are wrapped by a browser. */
const notPrinted = /^(gen|dashboard|api\/fields)\//;

describe("the messages in the source", () => {
  it("say in one line what happened, and have advice that fits into lines (style.md)", () => {
    const wrong = readdirSync(source, { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts") && !notPrinted.test(path))
      .flatMap((path) =>
        longMessages(readFileSync(join(source, path), "utf8")).map((text) => `${path}: ${text}`),
      );
    assert.deepEqual(wrong, []);
  });

  it("are found by this test", () => {
    const half = `the service \${name} is slow, ${"and the node too ".repeat(4)}`;
    assert.equal(longMessages(`warn(\`${half}${half}\`);`).length, 1);
    assert.equal(longMessages(`warn(\`${half}\` +\n  \`${half}\`);`).length, 1);
    assert.deepEqual(longMessages(`warn(\`${half}; ${half}\`);`), []);
  });
});

/** The English string literals that cannot be laid out. Each inserted value counts as a short name. */
function longMessages(code: string): string[] {
  const plain = code
    .replace(/^\s*(\/\/|\/?\*).*/gm, "")
    .replace(/(["`']) \+\n\s*\1/g, "")
    .replace(/\$\{(?:[^{}\n]|\{[^{}\n]*\})*\}/g, "shop_web");
  return [...plain.matchAll(/(["`'])((?:\\.|(?!\1)[^\\\n])*)\1/g)]
    .flatMap(([, , literal = ""]) => literal.split("\\n"))
    .map((text) => text.replaceAll("\\", ""))
    .filter((text) => text.length > clauseLengthMax && / (the|a|is|has|of) /.test(text))
    .filter((text) =>
      [...clausesOf(text).slice(0, 1), ...layOutMessage(text).split("\n")].some(
        (line) => line.trim().length > clauseLengthMax,
      ),
    );
}
