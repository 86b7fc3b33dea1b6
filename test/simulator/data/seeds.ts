import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { runCommand } from "../../../src/base/command.ts";
import { examples } from "../../support/data-lives/examples.ts";
import type { Outcome } from "../../support/data-lives/life.ts";
import { drawLife, type Step, shrink } from "../../support/data-lives/steps.ts";
import { SimGround } from "./ground.ts";

const stepsPerLife = 6;
/** In the mount namespace of this process, each life has a tmpfs there. */
const mountPoint = fileURLToPath(new URL("disks", import.meta.url));

/** Runs the command line, and returns whether the promise has held in all lives. */
export async function runSeeds(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      from: { type: "string", default: "1" },
      seeds: { type: "string", default: "1" },
      life: { type: "string", multiple: true },
      examples: { type: "boolean" },
      story: { type: "boolean" },
      "no-shrink": { type: "boolean" },
    },
  });
  const counts: Record<string, number> = {};
  const lives = values.examples
    ? Object.values(examples)
    : values.life?.map((text): Step[] => JSON.parse(text));
  const total = lives?.length ?? Number(values.seeds);
  let failed = 0;
  for (let at = 0; at < total; at += 1) {
    const [seed, given] = [Number(values.from) + at, lives?.[at]];
    const life = given ?? drawLife(seed, stepsPerLife);
    const outcome = await live(seed, life);
    for (const event of outcome.events) counts[event] = (counts[event] ?? 0) + 1;
    if (values.story) print(outcome.story.join("\n"));
    if (outcome.failure === undefined) continue;
    failed += 1;
    print(`seed ${seed}: ${outcome.failure}`);
    const lived = life.slice(0, outcome.events.filter((event) => event === "step").length);
    if (!given && !values["no-shrink"]) await printShortest(seed, lived, outcome);
  }
  print(`${JSON.stringify(counts)}\n${total - failed} passed, ${failed} failed`);
  return failed === 0;
}

async function printShortest(seed: number, life: readonly Step[], first: Outcome): Promise<void> {
  const kindOf = ({ failure }: Outcome) => failure?.split(/[:(\d]/)[0];
  const shortest = await shrink(
    life,
    async (steps) => kindOf(await live(seed, steps)) === kindOf(first),
  );
  print(`  --from ${seed} --story --life '${JSON.stringify(shortest)}'`);
}

async function live(seed: number, steps: readonly Step[]): Promise<Outcome> {
  await runCommand("mount", ["-t", "tmpfs", "-o", "size=4g,X-mount.mkdir", "tmpfs", mountPoint]);
  try {
    return await new SimGround(mountPoint, seed).live(steps);
  } finally {
    await runCommand("umount", ["--lazy", mountPoint]);
  }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
