import { readFileSync } from "node:fs";
import { runCommand } from "../../src/base/command.ts";

const timeoutMs = 3_600_000;

/** The CPU time that a process and its ended children use during `work`. */
export async function cpuSecondsOf(
  pid: number | undefined,
  work: () => Promise<unknown>,
): Promise<number> {
  const ticks = () =>
    readFileSync(`/proc/${pid}/stat`, "utf8")
      .split(" ")
      .slice(13, 17)
      .reduce((sum, field) => sum + Number(field), 0);
  const before = ticks();
  await work();
  return (ticks() - before) / 100;
}

/** The disk usage of a folder. */
export async function megabytesOf(folder: string): Promise<number> {
  return (
    Number.parseInt((await runCommand("du", ["-sB1", folder], { timeoutMs })).stdout, 10) / 1e6
  );
}

/** Prints one line of results. */
export function print(title: string, figures: Readonly<Record<string, number>>): void {
  const cells = Object.entries(figures).map(([name, value]) => `${name} ${value.toFixed(1)}`);
  process.stdout.write(`${title}: ${cells.join(", ")}\n`);
}
