import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { silentLogger } from "../../../../src/base/log.ts";
import { startOrchestration } from "../../../../src/manager/orchestrator/orchestration.ts";
import { updateGates } from "../../../../src/platform/wiring/manager/update-gates.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { checkout, fileIn, idle, VariableStack } from "./variable-stack.ts";

const compose = `services:
  web:
    { ${idle.replace("images.test/a", `"images.test/a:\${TAG:-0}"`)}, env_file: [defaults.env, { path: web.env, required: false }], environment: { DB: "\${DB:-none}", VERSION: "\${TAG:-0}" } }`;

/**
 * What variables.md promises, by the entry that the service has in the end; a bare name is a variable that it lacks.
 * A step is `WHO deploy`, `WHO $NAME=VALUE` for a deploy with that shell, `WHO FILE LINES…` for an edit and a deploy, or
 * `WHO env …`. "!" marks a step that must fail.
 */
const sequences: readonly (readonly [string, string])[] = [
  ["ann .env DB=a; ci deploy", "DB=a"],
  ["ann .env DB=a; ann env set DB=b; ann deploy", "DB=b"],
  ["ann .env DB=a; ann env set DB=b; ann .env DB=c", "DB=c"],
  ["ann .env DB=a; ann env set DB=b; ann env unset DB", "DB=none"],
  ["ann web.env X=1; ann env unset X; ann deploy", "X"],
  ["ci deploy; ci env set LEVEL=debug; ci env unset LEVEL", "LEVEL=info"],
  ["ci deploy; !ci env unset LEVEL", "LEVEL=info"],
  ["ci deploy; ci env unset --from-files LEVEL; ci deploy", "LEVEL"],
  ["ci $DB=old; ann env set DB=new; ci $DB=old", "DB=new"],
  ["ann .env DB=a; ann $DB=tmp; ann deploy", "DB=a"],
  ["ann .env DB=a; !bob .env DB=dev", "DB=a"],
  ["ann .env DB=a; ann env import .env; ann deploy; bob .env DB=dev", "DB=a"],
  ["ann .env DB=a; bob .env DB=a; ann .env DB=b; bob deploy", "DB=b"],
  ["ann web.env X=1 Y=2; ann web.env X=1; ci deploy", "Y"],
  ["ann web.env X=1; ann env unset X; ann env import web.env", "X=1"],
  ["ann .env DB=a; ann env set DB=b; !ann stack", "DB=b"],
  ["ann .env DB=a; ann remove; !bob .env DB=dev; ci deploy", "DB=a"],
  ["ann .env TAG=1; ann .env TAG=2 DB=b; ann rollback; ci deploy; ann deploy", "VERSION=1"],
  ["ann .env TAG=1; ann .env TAG=2 DB=b; ann rollback; ci deploy; ann deploy", "DB=b"],
  ["ann .env DB=a; ann .env DB=b; ann restore; ann deploy", "DB=a"],
  [
    "ann .env DB=a; ann .env DB=b; ann env import --no-deploy new.env; ann restore; ci deploy",
    "NEW=1",
  ],
];

describe("a variable after a sequence of commands", () => {
  let shop: VariableStack;
  let orchestration: { stop(): Promise<void> };
  let checkouts: Map<string, string>;

  function flagsOf(who: string): string {
    const known = checkouts.get(who);
    if (known !== undefined) return known;
    const flags = checkout(compose, { "defaults.env": "LEVEL=info", "new.env": "NEW=1" });
    execFileSync("sh", ["-ec", "git init -q; git add -A"], { cwd: fileIn(flags, ".") });
    checkouts.set(who, flags);
    return flags;
  }

  async function run(step: string): Promise<void> {
    const exitCode = step.startsWith("!") ? 1 : 0;
    const [who = "", verb = "", ...words] = step.replace("!", "").split(" ");
    const flags = flagsOf(who);
    const file = fileIn(flags, "compose.yaml");
    if (verb.startsWith("$")) process.env["DB"] = verb.slice("$DB=".length);
    if (verb.endsWith(".env")) writeFileSync(fileIn(flags, verb), words.join("\n"));
    const paths = words.map((word) => (word.endsWith(".env") ? fileIn(flags, word) : word));
    const lines: Record<string, string> = {
      env: `env ${paths.join(" ")} -f ${file} -d`,
      remove: "stack rm shop",
      rollback: "rollback shop -d",
      restore: "rollback shop -d --restore-values",
      stack: `stack deploy -c ${file} --resolve-image never shop`,
    };
    await shop.skep(lines[verb] ?? `deploy ${flags}`, exitCode);
    await shop.daemon.memory.clock.run(10_000);
    delete process.env["DB"];
  }

  beforeEach(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    checkouts = new Map();
    // A rollback ends only once the updater has seen it.
    const deps = { ...shop.daemon.memory, random: seededRandom(1), log: silentLogger };
    orchestration = startOrchestration({ ...deps, updateGates: updateGates() });
  });
  afterEach(async () => {
    delete process.env["DB"];
    await orchestration.stop();
    await shop.stop();
  });

  for (const rollback of ["rollback", "restore"])
    it(`still selects a database's newer image after ${rollback}`, async () => {
      const db = `db: { image: "postgres:\${PG}", volumes: [data:/var/lib/postgresql/data], deploy: { replicas: 0 } }`;
      writeFileSync(
        fileIn(flagsOf("ann"), "compose.yaml"),
        `name: shop\n${compose}\n  ${db}\nvolumes: { data: {} }`,
      );
      for (const step of [
        "ann .env PG=16.1 TAG=1",
        "ann .env PG=17.1 TAG=2",
        `ann ${rollback}`,
        "ann deploy",
      ])
        await run(step);
      assert.deepEqual(
        [shop.container("shop_db")?.image, shop.container()?.image],
        ["postgres:17.1", "images.test/a:1"],
      );
    });

  for (const [steps, expected] of sequences)
    it(`is ${expected.includes("=") ? expected : `no ${expected}`} after: ${steps}`, async () => {
      for (const step of steps.split("; ")) await run(step);
      const [name] = expected.split("=");
      const entry = shop.container()?.env.find((text) => text.startsWith(`${name}=`));
      assert.equal(entry ?? name, expected);
    });
});
