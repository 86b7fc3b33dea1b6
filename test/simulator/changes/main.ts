import { registerHooks } from "node:module";
import { parseArgs } from "node:util";
import { must } from "../../../src/base/assert.ts";
import { Play } from "../../support/changes/play.ts";
import { drawScenario, type Shrinkable, shrink } from "../../support/changes/steps.ts";
import { tempFolder } from "../../support/folders.ts";
import { drawAnswersScenario } from "./answers/scenario.ts";
import { drawIncident } from "./incidents/scenario.ts";
import { drawOutage } from "./outages/scenario.ts";
import { drawParityScenario } from "./parity/scenario.ts";
import { examples } from "./partial/examples.ts";
import { drawPartialScenario } from "./partial/scenario.ts";
import { drawRotations } from "./rotations/scenario.ts";
import { resolve } from "./stand-ins/hooks.ts";

// Runs seeds, and prints each failure with the commands of its shortest form.

Error.stackTraceLimit = 0;
registerHooks({ resolve });
const { SimGround } = await import("./ground.ts");
const { AnswersPlay } = await import("./answers/play.ts");
const { IncidentPlay } = await import("./incidents/play.ts");
const { OutagePlay } = await import("./outages/play.ts");
const { compareClients } = await import("./parity/compare.ts");
const { PartialPlay } = await import("./partial/play.ts");
const { RotationsPlay } = await import("./rotations/play.ts");
const { values } = parseArgs({
  options: {
    from: { type: "string", default: "1" },
    seeds: { type: "string", default: "1" },
    steps: { type: "string", default: "6" },
    answers: { type: "boolean" },
    incidents: { type: "boolean" },
    outages: { type: "boolean" },
    parity: { type: "boolean" },
    partial: { type: "boolean" },
    rotations: { type: "boolean" },
    example: { type: "string" },
    story: { type: "boolean" },
    "no-shrink": { type: "boolean" },
  },
});
const [first, total, folder] = [Number(values.from), Number(values.seeds), tempFolder("changes")];
const counts: Record<string, number> = {};
const results: boolean[] = [];
if (values.example) {
  for (const name of values.example === "all" ? Object.keys(examples) : [values.example])
    results.push(await runScenario(name, must(examples[name], `the example ${name}`), PartialPlay));
} else {
  for (let seed = first; seed < first + total; seed += 1) results.push(await runSeed(seed));
}
const failed = results.filter((hasPassed) => !hasPassed).length;
print(`${JSON.stringify(counts)}\n${results.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;

async function runSeed(seed: number): Promise<boolean> {
  const [title, length] = [`seed ${seed}`, Number(values.steps)];
  const runOutage = () => runScenario(`${title}, outage`, drawOutage(seed, length), OutagePlay);
  if (values.outages) return runOutage();
  if (values.incidents) {
    const hasPassed = await runScenario(title, drawIncident(seed, length), IncidentPlay);
    return (await runOutage()) && hasPassed;
  }
  if (values.answers) return runScenario(title, drawAnswersScenario(seed, length), AnswersPlay);
  if (values.parity)
    return check(title, drawParityScenario(seed, length), (one) => compareClients(folder, one));
  if (values.partial) return runScenario(title, drawPartialScenario(seed, length), PartialPlay);
  if (values.rotations) return runScenario(title, drawRotations(seed, length), RotationsPlay);
  return runScenario(title, drawScenario(seed, length), Play);
}

function runScenario<T extends Shrinkable>(
  title: string,
  scenario: T,
  Player: new (ground: InstanceType<typeof SimGround>, scenario: T) => Pick<Play, keyof Play>,
): Promise<boolean> {
  return check(title, scenario, async (variant) => {
    const ground = new SimGround(folder);
    const play = new Player(ground, variant);
    return { failure: await ground.run(play), story: play.story, events: play.events };
  });
}

async function check<T extends Shrinkable>(
  title: string,
  scenario: T,
  play: (variant: T) => Promise<Pick<Play, "story" | "events"> & { failure: string | undefined }>,
): Promise<boolean> {
  const run = async (variant: T) => {
    const { failure, story, events } = await play(variant);
    const lines = [JSON.stringify(variant.project), ...story, failure ?? ""];
    return { failure, story: lines.join("\n"), events };
  };
  const { failure, story, events } = await run(scenario);
  for (const event of events) counts[event] = (counts[event] ?? 0) + 1;
  if (values.story) print(story);
  if (failure === undefined) return true;
  print(`${title}: ${failure.replace(/\s+/g, " ").slice(0, 300)}`);
  if (values["no-shrink"]) return false;
  const failsAlike = async (simpler: T) => kindOf((await run(simpler)).failure) === kindOf(failure);
  print((await run(await shrink(scenario, failsAlike))).story);
  return false;
}

// The details of a failure follow a colon, a bracket or a line break.
function kindOf(failure: string | undefined): string | undefined {
  return failure?.split(/[:(\n]/)[0];
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
