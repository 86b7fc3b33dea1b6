import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { parseArgs } from "node:util";
import { needsRoot } from "../../support/runner/requirements.ts";
import { listTestFiles } from "../../support/runner/test-files.ts";
import { type Change, surveying } from "./probe.ts";
import { cached, copy, digestOf, type Mutant, makeProbedCopy } from "./probed-copy.ts";
import { type Reach, Tester } from "./tester.ts";
import { costOf, findCatcher, planAttempts } from "./verdict.ts";

// Draws mutants, and says which of them the tests catch. README.md describes the options.

/** The paths of code that deletes data, stops tasks or grants rights. */
const critical =
  /volume|backup|handover|expir|remov|prun|reap|retention|orchestrator|undo|stop|\/ca\/|membership|access|privilege|admi[st]|secret|assignment/;
/** The tests of other code, which would only cost time. */
const unrelated =
  /^(unit\/(base|bench|builder|ca|client|dashboard|docs|fuzz|image|local-networks|network|raft\/(core|transport)|rpc|runtime|store|support|tidy|cli\/(commands\/(bad-flags|removals)|dashboard)|api\/fields\/(completeness|label-readers|labels))|contract\/(base|ca|check-machine|cli|daemon|http-proxy|image|log-(cursor|feed|search)|make-package|raft-transport|rpc))(\/|$)/;

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: String(Date.now()) },
    count: { type: "string", default: "100" },
    seconds: { type: "string", default: "60" },
    only: { type: "string", default: "" },
    tests: { type: "string", default: "" },
    critical: { type: "boolean" },
    unreached: { type: "boolean" },
  },
});
const [count, seconds] = [Number(values.count), Number(values.seconds)];
if (!(count >= 1 && seconds > 0)) throw new Error("--count and --seconds take positive numbers");
if (process.pid !== 1)
  throw new Error("mutants may delete the wrong files; run `make mutants`, which confines them");

const all = await makeProbedCopy();
const population = all.filter(
  ({ file }) => file.includes(values.only) && (!values.critical || critical.test(file)),
);
if (population.length === 0) throw new Error(`no path with mutants contains "${values.only}"`);
const tester = new Tester();
const survey = await surveyTests();
const reached = new Set([...survey.values()].flat().flatMap(({ mutants }) => mutants));
const unreached = population.filter(({ id }) => !reached.has(id));
console.log(`Of ${population.length} mutants, no test reaches ${unreached.length}.`);
if (values.unreached) for (const mutant of unreached) console.log(titleOf(mutant));
else await tryMutants(draw());
tester.stop();

async function surveyTests(): Promise<Map<string, readonly Reach[]>> {
  const paths = [
    ...listTestFiles()
      .filter(isRelated)
      .map((name) => `dist/test/${name}.test.js`),
    "dist/test/mutation/sampled/first-seeds.js",
  ].filter((path) => path.includes(values.tests));
  if (paths.length === 0) throw new Error(`no path with tests contains "${values.tests}"`);
  const code = digestOf(JSON.stringify(all));
  const found = new Map<string, readonly Reach[]>();
  for (const path of paths) {
    const file = path.replace("dist", copy);
    const { failure, isLate, reaches } = await cached(code + readFileSync(file, "utf8"), () =>
      tester.run({ file, mutant: surveying }, 300_000),
    );
    if (failure || isLate) {
      console.log(`${path} fails without a mutant: ${failure ?? "it gets no processor time"}`);
      tester.stop();
    }
    found.set(file, reaches);
  }
  return found;
}

/** The contract tests that need root use more of the machine than the sandbox offers. */
function isRelated(name: string): boolean {
  if (unrelated.test(name)) return false;
  return name.startsWith("unit/") || (name.startsWith("contract/") && !needsRoot(name));
}

function draw(): Mutant[] {
  const lots = population.map((mutant) => ({
    mutant,
    lot: digestOf(`${values.seed} ${mutant.id}`),
  }));
  return lots
    .sort((a, b) => (a.lot < b.lot ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

async function tryMutants(drawn: readonly Mutant[]): Promise<void> {
  const caught: Mutant[] = [];
  for (const mutant of drawn) {
    const attempts = planAttempts(mutant.id, survey);
    const inTime = attempts.filter(
      (_one, at) => costOf(attempts.slice(0, at + 1)) < 1_000 * seconds,
    );
    const catcher = await findCatcher(inTime, tester);
    if (catcher === undefined) {
      console.log(
        `SURVIVED ${titleOf(mutant)} (${inTime.length} of ${attempts.length} attempts made)`,
      );
    } else {
      caught.push(mutant);
      console.log(`caught   ${titleOf(mutant)} (${relative(copy, catcher)})`);
    }
  }
  const scoreOf = (...kinds: Change[]) =>
    [caught, drawn]
      .map((some) => some.filter(({ change }) => kinds.includes(change)).length)
      .join(" of ");
  console.log(`Seed ${values.seed}: the tests catch ${caught.length} of ${drawn.length} mutants.`);
  console.log(`  dropped conditions: ${scoreOf("true", "false")}`);
  console.log(`  negated conditions: ${scoreOf("negated")}`);
  console.log(`  dropped awaits: ${scoreOf("not awaited")}`);
}

function titleOf({ file, line, expression, change }: Mutant): string {
  return `${file}:${line}: \`${expression.slice(0, 100)}\` is ${change}`;
}
