import { sleep } from "../../base/clock.ts";
import type { Worker } from "../../worker/worker.ts";
import type { NodeRunnerDeps } from "./node-runner-deps.ts";
import { keepStartReserve } from "./start-reserve.ts";

/** Taking the reserve would slow down the registration, for which `init` and `join` wait. It waits at most so long. */
const reserveDelayMs = 1_000;

interface FollowedNode {
  readonly registration: Promise<void>;
  worker(): Pick<Worker, "describeAgain"> | undefined;
}

/**
 * Reports each change of the node's pressure, and keeps its start reserve, until `stopping` is aborted. The returned
 * function resolves when no reserve is being taken.
 */
export function followPressure(
  node: FollowedNode,
  stopping: AbortSignal,
  { host, stateDir, clock }: NodeRunnerDeps,
): () => Promise<void> {
  const late = sleep(clock, reserveDelayMs, stopping).catch(() => {});
  let reserving = Promise.race([node.registration, late]);
  const keepReserve = (): void => {
    reserving = reserving.then(() => keepStartReserve(stateDir.reserve));
  };
  const unsubscribe = host.pressure.onChange(() => {
    node.worker()?.describeAgain();
    if (!host.disk.isSick) keepReserve();
  });
  stopping.addEventListener("abort", unsubscribe);
  keepReserve();
  return () => reserving;
}
