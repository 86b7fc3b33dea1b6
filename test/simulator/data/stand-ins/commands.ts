import * as real from "../../../../src/base/command.ts";

const waiting: (() => Promise<void>)[] = [];

/** Runs the programs that the product has asked for, one after another, while the simulated time stands still. */
export async function runWaitingCommands(): Promise<void> {
  for (const run of waiting.splice(0)) await run();
}

export function hasWaitingCommands(): boolean {
  return waiting.length > 0;
}

export const tryCommand: typeof real.tryCommand = async (file, ...rest) =>
  // Sizes decide nothing here, and measuring them would take most of the time.
  file.endsWith("du")
    ? { exitCode: 0, stdout: "4", stderr: "" }
    : await inTurn(() => real.tryCommand(file, ...rest));

export const runCommand: typeof real.runCommand = (...args) =>
  inTurn(() => real.runCommand(...args));

function inTurn(run: () => Promise<real.CommandResult>): Promise<real.CommandResult> {
  return new Promise((resolve, reject) => {
    waiting.push(() => run().then(resolve, reject));
  });
}
