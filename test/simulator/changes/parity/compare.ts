import { must } from "../../../../src/base/assert.ts";
import { SimGround } from "../ground.ts";
import { CliClient } from "./cli-client.ts";
import { ConsoleClient } from "./console-client.ts";
import { type Observation, Run } from "./run.ts";
import type { ParityScenario } from "./scenario.ts";

/** Runs a scenario through the CLI, and on a second cluster through the console. The first difference is a failure. */
export async function compareClients(
  folder: string,
  scenario: ParityScenario,
): Promise<{ failure: string | undefined; story: string[]; events: string[] }> {
  const [story, events]: [string[], string[]] = [[], []];
  const runs: Observation[][] = [];
  for (const Client of [CliClient, ConsoleClient]) {
    const ground = new SimGround(folder);
    const run = new Run(ground, scenario, (...args) => new Client(...args));
    const failure = await ground.run(run);
    if (failure !== undefined) return { failure, story, events };
    runs.push(run.observations);
  }
  const [ofCli = [], ofConsole = []] = runs;
  for (const [index, cli] of ofCli.entries()) {
    const web = must(ofConsole[index], "the same step in the console");
    story.push(`--- ${cli.title}`, ...cli.story, "--- on the console's cluster", ...web.story);
    const [first, ...others] = differences(
      { outcome: cli.outcome, cluster: cli.cluster },
      { outcome: web.outcome, cluster: web.cluster },
    );
    if (first !== undefined)
      return { failure: [`${cli.title} differs in ${first}`, ...others].join("\n"), story, events };
    events.push(...eventsOf(cli));
  }
  return { failure: undefined, story, events };
}

function differences(cli: unknown, web: unknown, path: readonly string[] = []): string[] {
  if (isObject(cli) && isObject(web))
    return [...new Set([...Object.keys(cli), ...Object.keys(web)])].flatMap((key) =>
      differences(cli[key], web[key], [...path, key]),
    );
  if (cli === web) return [];
  return [
    `${path.join(".")}:\n  CLI:     ${JSON.stringify(cli)}\n  console: ${JSON.stringify(web)}`,
  ];
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

function eventsOf({ title, outcome: { hasFailed, findings, warnings } }: Observation): string[] {
  if (findings.length > 0)
    return [`${title}: refused`, ...findings.map((name) => name.replace(/:.*/, ":"))];
  if (hasFailed) return [`${title}: failed`];
  return warnings.length > 0 ? [title, `${title}: warned`] : [title];
}
