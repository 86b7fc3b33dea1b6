import type { JobRunJson } from "../../api/wire/run.ts";
import { pause } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import { Interrupted } from "../../operations/session.ts";
import { NotStarted } from "../exit-code.ts";
import { type LineFlags, printLines } from "../logs/print-lines.ts";
import type { Session } from "../session.ts";
import { endText } from "./run-texts.ts";

const pollMs = 200;

/** Polls a run until `isReached`. Ctrl-C ends only the waiting. */
export async function awaitRun(
  session: Session,
  name: string,
  isReached: (run: JobRunJson) => boolean,
): Promise<JobRunJson> {
  for (;;) {
    const run = await readRun(session, name);
    if (isReached(run)) return run;
    if (!(await pause(session.interrupted, pollMs))) throw interrupted(run);
  }
}

/** Waits until a detached command has started, so that a wrong program or image is reported. */
export async function awaitStart(session: Session, name: string): Promise<void> {
  const run = await awaitRun(session, name, ({ State }) => State !== "pending");
  if (run.State === "failed" && run.ExitCode === undefined) throw new NotStarted([], endText(run));
}

/** Prints a run's logs. With `follow`, it continues to the run's end, and resolves with its exit code. */
export async function showRunLogs(
  session: Session,
  name: string,
  flags: LineFlags,
): Promise<number> {
  let run = await readRun(session, name);
  if (run.Kind === "attached")
    session.warn(`run ${name} has no log, because its output goes to its client`);
  let shownError: string | undefined;
  const hasEnded = async () => {
    run = await readRun(session, name);
    if (run.Error && run.Error !== shownError && run.EndedAt === undefined)
      session.warn(`run ${name} has not ended yet: ${run.Error}`);
    shownError = run.Error;
    return run.EndedAt !== undefined;
  };
  await printLines(session, { kind: "jobRuns", id: name, hasEnded }, flags, `${run.Stack}_`);
  if (!flags.follow) return 0;
  if (run.EndedAt === undefined) {
    if (session.interrupted.aborted) throw interrupted(run);
    return 0; // The time of --until has passed.
  }
  if (run.State === "succeeded") return 0;
  session.warn(endText(run));
  return run.ExitCode || 1;
}

function readRun(session: Session, name: string): Promise<JobRunJson> {
  return withRetry(session, () => session.client.jobRuns.inspect(name));
}

function interrupted({ Name, State }: JobRunJson): Interrupted {
  const advice = State === "stopping" ? "" : `; to stop it, run "skep job cancel ${Name}"`;
  return new Interrupted(`run ${Name} is still ${State}${advice}`);
}
