import { errorMessage } from "../src/base/errors.ts";

/** Runs a benchmark as this process's work. `cleanUp` runs at its end, also after a failure, SIGINT or SIGTERM. */
export async function runBench(
  main: () => Promise<void>,
  cleanUp: () => Promise<void> | undefined,
): Promise<void> {
  const leave = async (): Promise<never> => {
    await cleanUp();
    process.exit(130);
  };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void leave());
  try {
    await main();
  } catch (error) {
    process.stderr.write(`the bench failed: ${errorMessage(error)}\n`);
    process.exitCode = 1;
  } finally {
    await cleanUp();
  }
}
