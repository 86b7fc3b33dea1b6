import { parentPort, workerData } from "node:worker_threads";
import { must } from "../../../src/base/assert.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { runClusterSim, type SimRound } from "./cluster-sim.ts";
import type { WorkerAnswer, WorkerTask } from "./runs.ts";

// A thread of `cluster-sim-runs.ts`. It requests a seed, runs it and reports the result, until there are no more seeds.

// Most errors are expected here, and collecting their stack traces would take a tenth of the time.
Error.stackTraceLimit = 0;

const port = must(parentPort ?? undefined, "a parent");
const { hours, events, ...task } = workerData as WorkerTask & {
  events: Int32Array;
};

port.on("message", (seed: number | undefined) => {
  if (seed === undefined) port.close();
  else void run(seed);
});

async function run(seed: number): Promise<void> {
  let answer: WorkerAnswer;
  const onRound = (round: SimRound): void => port.postMessage({ seed, ...round });
  try {
    const { counts, ...result } = await runClusterSim({
      seed,
      ...task,
      onEvent: () => Atomics.add(events, 0, 1),
      ...(hours === undefined ? {} : { hours, onRound }),
    });
    answer = { seed, result: { ...result, counts: [...counts] } };
  } catch (error) {
    answer = { seed, failure: errorMessage(error) };
  }
  port.postMessage(answer);
}
