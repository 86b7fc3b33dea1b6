import { isReleaseInProgress } from "../../../../src/model/releases.ts";
import type { SimGround } from "../ground.ts";
import type { Outcome } from "./oracle.ts";
import { monitorMs } from "./project.ts";

/** The operator presses Ctrl-C after this time, and waits no longer for an update or a recovery. */
export const waitMaxMs = 90_000;

/** Runs a command as the operator, and adds it to `story`. */
export async function runCommand(
  ground: SimGround,
  line: string,
  story: string[],
): Promise<Pick<Outcome, "result" | "output">> {
  const startMs = ground.clock.now();
  const { exitCode, output } = await ground.skep("owner", line);
  const tookMs = ground.clock.now() - startMs;
  const isInterrupted = tookMs >= waitMaxMs;
  const end = isInterrupted ? "Ctrl-C" : `exit code ${exitCode}`;
  story.push(`$ skep ${line}`, output, `[${end} after ${Math.round(tookMs / 1_000)} s]`);
  if (output.includes("unknown option")) throw new Error(output);
  if (isInterrupted || /--detach(?!=false)/.test(line)) return { result: "unknown", output };
  return { result: exitCode === 0 ? "success" : "failure", output };
}

/** Resolves with whether all updates and releases have ended, and stayed so for a monitor period. */
export function settle(ground: SimGround): Promise<boolean> {
  const { leader, clock } = ground;
  let busyAtMs = clock.now();
  return until(ground, () => {
    const view = leader.store.view();
    const isUpdating = [...view.all("service")].some(
      ({ updateStatus }) =>
        updateStatus?.state === "UPDATING" || updateStatus?.state === "ROLLBACK_STARTED",
    );
    if (isUpdating || [...view.all("release")].some(isReleaseInProgress)) busyAtMs = clock.now();
    return clock.now() - busyAtMs > monitorMs;
  });
}

/** Resolves with whether the condition has become true in time. */
export async function until(ground: SimGround, condition: () => boolean): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < waitMaxMs && !condition(); waitedMs += 2_000)
    await ground.sleep(2_000);
  return condition();
}
