import { withDeadline } from "../../base/async/deadline.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { signalNumber } from "../../model/containers/signal.ts";
import type { ExitStatus } from "../container-spec.ts";
import type { VolumeFreezer } from "../freezer/volume-freezer.ts";
import type { Container } from "./container.ts";
import { isAlive } from "./process-identity.ts";
import { unknownExit } from "./record-exit.ts";

const killTimeoutMs = 10_000;
const exitFileTimeoutMs = 2000;

export interface StopDeps {
  readonly freezer: VolumeFreezer;
  readonly clock: Clock;
  readonly log: Logger;
  readonly disk?: { readonly isStalled: boolean } | undefined;
}

/** Sends a signal to the container's first process. Throws FAILED_PRECONDITION when it has exited. */
export async function signalContainer(
  container: Container,
  signal: string,
  freezer: VolumeFreezer | undefined,
): Promise<void> {
  const number = signalNumber(signal);
  await freezer?.thawed(container.spec); // Do not start a grace period while frozen for a backup.
  if (container.record.exit !== undefined || !(await isAlive(container.record.process))) {
    throw failedPrecondition(`container ${container.spec.id} is not running`);
  }
  process.kill(container.record.process.pid, number);
}

export interface StopOptions {
  readonly signal?: string;
  readonly graceMs: number;
  /** Called with the number of each signal sent. */
  readonly onSignal?: (signal: number) => void;
}

/** Sends the stop signal and, after the grace period, SIGKILL. */
export async function stopContainer(
  container: Container,
  options: StopOptions,
  deps: StopDeps,
): Promise<ExitStatus> {
  if (container.record.exit !== undefined) return container.record.exit;
  const { id, stopSignal } = container.spec;
  const signal = options.signal ?? (stopSignal === "" ? "SIGTERM" : stopSignal);
  // A program that has not started cannot handle a signal.
  const graceMs = container.info.state === "created" ? 0 : options.graceMs;
  if (graceMs > 0) {
    await trySignal(container, signal, deps, options.onSignal);
    const graceEnd = new AbortController();
    const timeout = sleep(deps.clock, graceMs, graceEnd.signal).then(
      () => undefined,
      () => undefined,
    );
    const exit = await Promise.race([container.exited, timeout]);
    graceEnd.abort();
    if (exit !== undefined) return exit;
  }
  await trySignal(container, "SIGKILL", deps, options.onSignal);
  // On a stalled disk, the program or conmon may be stuck in uninterruptible sleep. With SIGKILL pending the program
  // can never resume, so record the exit now.
  if (deps.disk?.isStalled) {
    const reason = "the container was killed while the disk did not answer";
    container.setExit({ ...unknownExit(deps.clock.now()), reason });
  }
  return await withDeadline(deps.clock, killTimeoutMs, `killing container ${id}`, container.exited);
}

/** Kills a container that still runs, and waits briefly for conmon's exit file, which must be removed, too. */
export async function killForRemoval(container: Container, deps: StopDeps): Promise<void> {
  if (container.record.exit !== undefined) return;
  await trySignal(container, "SIGKILL", deps);
  await Promise.race([container.exited, sleep(deps.clock, exitFileTimeoutMs)]);
}

async function trySignal(
  container: Container,
  signal: string,
  deps: StopDeps,
  onSignal?: StopOptions["onSignal"],
): Promise<void> {
  const onSent = () => onSignal?.(signalNumber(signal));
  await signalContainer(container, signal, deps.freezer).then(onSent, (error: unknown) => {
    const fields = { containerId: container.spec.id, reason: errorMessage(error) };
    deps.log.debug(fields, "could not send a signal");
  });
}
