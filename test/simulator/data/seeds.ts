import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runCommand } from "../../../src/base/command.ts";
import { examples } from "../../support/data-scenarios/examples.ts";
import type { Outcome } from "../../support/data-scenarios/runner.ts";
import type { Step } from "../../support/data-scenarios/step.ts";
import { drawScenario, shrink } from "../../support/data-scenarios/steps.ts";
import { SimDriver } from "./driver.ts";

const stepsPerScenario = 6;
/** In the mount namespace of this process, each scenario has a tmpfs there. */
const mountPoint = fileURLToPath(new URL("disks", import.meta.url));

/** Runs the command line, and returns whether the promise has held in all scenarios. */
export async function runSeeds(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      from: { type: "string", default: "1" },
      seeds: { type: "string", default: "1" },
      stride: { type: "string", default: "1" },
      scenario: { type: "string", multiple: true },
      examples: { type: "boolean" },
      transcript: { type: "boolean" },
      "no-shrink": { type: "boolean" },
    },
  });
  const counts: Record<string, number> = {};
  const scenarios = values.examples
    ? Object.values(examples)
    : values.scenario?.map((text): Step[] => JSON.parse(text));
  const total = scenarios?.length ?? Number(values.seeds);
  let failed = 0;
  for (let at = 0; at < total; at += 1) {
    const [seed, given] = [Number(values.from) + at * Number(values.stride), scenarios?.[at]];
    const scenario = given ?? drawScenario(seed, stepsPerScenario, { hasSharedFolder: true });
    const outcome = await run(seed, scenario);
    for (const event of outcome.events) counts[event] = (counts[event] ?? 0) + 1;
    if (values.transcript) print([`## seed ${seed}`, ...outcome.transcript].join("\n"));
    if (outcome.failure === undefined) continue;
    failed += 1;
    print(`seed ${seed}: ${outcome.failure}`);
    if (values.examples) print(`  ${Object.keys(examples)[at]}`);
    const executed = scenario.slice(0, outcome.events.filter((event) => event === "step").length);
    if (!given && !values["no-shrink"]) await printShortest(seed, executed, outcome);
  }
  print(`${JSON.stringify(counts)}\n${total - failed} passed, ${failed} failed`);
  return failed === 0;
}

async function printShortest(
  seed: number,
  scenario: readonly Step[],
  first: Outcome,
): Promise<void> {
  const kindOf = ({ failure }: Outcome) => failure?.split(/[:(\d]/)[0];
  const shortest = await shrink(
    scenario,
    async (steps) => kindOf(await run(seed, steps)) === kindOf(first),
  );
  print(`  --from ${seed} --transcript --scenario '${JSON.stringify(shortest)}'`);
}

async function run(seed: number, steps: readonly Step[]): Promise<Outcome> {
  await runCommand("mount", ["-t", "tmpfs", "-o", "size=4g,X-mount.mkdir", "tmpfs", mountPoint]);
  try {
    return await new SimDriver(mountPoint, seed).run(steps);
  } finally {
    await runCommand("umount", ["--lazy", mountPoint]);
  }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
