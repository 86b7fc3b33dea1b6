import { register } from "node:module";
import { parseArgs } from "node:util";
import { Play } from "../../support/changes/play.ts";
import { drawScenario, type Scenario, shrink } from "../../support/changes/steps.ts";
import { tempFolder } from "../../support/folders.ts";

// Runs seeds, and prints each failure with the commands of its shortest form.

Error.stackTraceLimit = 0;
register("./stand-ins/hooks.js", import.meta.url);
const { SimGround } = await import("./ground.ts");
const { values } = parseArgs({
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "1" },
    steps: { type: "string", default: "6" },
    "no-shrink": { type: "boolean" },
  },
});
const [first, total, folder] = [Number(values.from), Number(values.seeds), tempFolder("changes")];
const counts: Record<string, number> = {};
let failed = 0;
for (let seed = first; seed < first + total; seed += 1) {
  const scenario = drawScenario(seed, Number(values.steps));
  const { failure, events } = await run(scenario);
  for (const event of events) counts[event] = (counts[event] ?? 0) + 1;
  if (failure === undefined) continue;
  failed += 1;
  print(`seed ${seed}: ${failure.replace(/\s+/g, " ").slice(0, 300)}`);
  if (values["no-shrink"]) continue;
  const shortest = await run(
    await shrink(scenario, async (one) => (await run(one)).failure !== undefined),
  );
  print([JSON.stringify(scenario.project), ...shortest.story, shortest.failure].join("\n"));
}
print(`${JSON.stringify(counts)}\n${total - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

async function run(scenario: Scenario) {
  const ground = new SimGround(folder);
  const play = new Play(ground, scenario);
  return { failure: await ground.run(play), story: play.story, events: play.events };
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
