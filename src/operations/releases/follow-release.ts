import { isReleaseInProgress, type ReleaseJson } from "../../api/wire/release.ts";
import { errorMessage } from "../../base/errors.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import { Interrupted } from "../session.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import { awaitOutcome, throwUnlessDone } from "../wait/await-outcome.ts";
import type { ChangeState, GracePeriods } from "../wait/outcome.ts";
import { warnOfObsoleteTasks } from "../wait/unconfirmed-stops.ts";
import type { ReleaseSession } from "./events.ts";
import { releaseProgress } from "./release-progress.ts";
import { readOutageMessages } from "./serving.ts";
import { watchLines } from "./watch-lines.ts";

/**
 * Reports a release's progress until it ends and, if it failed, until its services are rolled back. Rejects if it is
 * blocked. Ctrl-C throws `Interrupted`. Both stop only the waiting, not the release.
 */
export async function awaitRelease(
  session: ReleaseSession,
  { Stack, Number: number }: ReleaseJson,
  isQuiet: boolean,
  graceMs: GracePeriods = {},
  untouched: readonly string[] = [],
): Promise<ReleaseJson> {
  const show = releaseProgress(session);
  const readWatchLines = watchLines(session);
  const waitHint = `\`skep stack history ${Stack} ${number} --wait\` waits for its outcome`;
  const continuesNote = `the cluster goes on with release ${number}\n${waitHint}, and \`skep stack rollback ${Stack} --cancel ${number}\` undoes it`;
  const interrupted = new Interrupted(`interrupted: ${continuesNote}`);
  session.emit({ kind: "following", note: continuesNote });
  const observe = async () => {
    const release = await getRelease(session, Stack, number, { isBrief: true });
    if (!isQuiet) show(release, await readWatchLines(release));
    return { change: releaseChange(release), value: release };
  };
  const { outcome, value: release } = await awaitOutcome(session, observe, { graceMs }).catch(
    (cause: unknown) => {
      if (session.interrupted.aborted) throw interrupted;
      throw new Error(`cannot follow release ${number}: ${errorMessage(cause)}\n${waitHint}`, {
        cause,
      });
    },
  );
  if (outcome === undefined) throw interrupted;
  if (outcome.kind === "blocked" && outcome.part === "tasks")
    await throwUnlessDone(
      session,
      outcome,
      await blockedNote(session, release, waitHint, untouched),
    );
  return release;
}

async function blockedNote(
  session: ReleaseSession,
  release: ReleaseJson,
  waitHint: string,
  untouched: readonly string[],
): Promise<string> {
  const { Stack, Failure } = release;
  const title = `release ${release.Number} of stack ${Stack}`;
  if (Failure) return `${title} failed, and its undoing is blocked: ${Failure.Message}`;
  const releases = await listReleases(session, Stack);
  const current = releases.find(({ State }) => State === "deployed");
  const outages = current
    ? await readOutageMessages(session, current, untouched).catch(() => [])
    : [];
  // The release may have ended by the time that somebody reads this. A plain rollback would then undo the one before.
  const undo = `skep stack rollback ${Stack} --cancel ${release.Number}`;
  return [
    ...(outages.length > 0 ? [`stack ${Stack} is not serving meanwhile:`, ...outages] : []),
    `${title} is blocked, and the cluster keeps trying until it times out; ${waitHint}; to undo it now, as a corrected deploy needs, run \`${undo}\``,
  ].join("\n");
}

// A release that has failed is "done" too, once its services are back. The callers describe the failure.
function releaseChange(release: ReleaseJson): ChangeState {
  const { Progress: steps = [] } = release;
  const isActive = isReleaseInProgress(release) || steps.some(({ State }) => State === "working");
  if (!isActive) return { kind: "done" };
  return { kind: "working", blockers: steps.map(({ Blocker }) => Blocker) };
}

/** Resolves with the finished release, or rejects with a description of its failure. */
export async function followRelease(
  session: ReleaseSession,
  created: ReleaseJson,
  isQuiet: boolean,
  graceMs?: GracePeriods,
  untouched: readonly string[] = [],
): Promise<ReleaseJson> {
  const release = await awaitRelease(session, created, isQuiet, graceMs, untouched);
  session.emit({ kind: "ended", release });
  if (release.Failure === undefined) return release;
  await warnOfObsoleteTasks(session, "stack", release.Stack);
  const releases = await listReleases(session, release.Stack).catch(() => []);
  const currentRelease = releases.find(({ State }) => State === "deployed");
  const outages =
    currentRelease &&
    (await readOutageMessages(session, currentRelease, untouched).catch(() => undefined));
  const previous = currentRelease && outages && { number: currentRelease.Number, outages };
  throw new Error(escapeControlInLines(releaseFailureText(release, previous)));
}

/**
 * Describes why a release failed and the state it left the stack in. `previous` is the release that is current again.
 */
export function releaseFailureText(
  release: ReleaseJson,
  previous: { readonly number: number; readonly outages: readonly string[] } | undefined,
): string {
  const { Stack, Failure, Progress: rollbackSteps = [], Services } = release;
  const lines = [`release ${release.Number} of stack ${Stack} failed: ${Failure?.Message}`];
  if (Failure?.Log) lines.push("its last log lines:", Failure.Log);
  const stuck = rollbackSteps.filter(({ State }) => State === "failed");
  lines.push(...stuck.map(({ Note }) => `on the way back: ${Note}`));
  const newVersionNotes = notRolledBackNotes(release);
  lines.push(...newVersionNotes);
  const undone =
    newVersionNotes.length > 0 ? "The rest of the deploy was undone" : "The deploy was undone";
  // "stays" marks a new service that the rollback did not remove.
  const notRemoved = rollbackSteps.filter(({ State }) => State === "stays").map(({ Name }) => Name);
  if (notRemoved.length > 0) {
    lines.push(
      `The deploy was undone, except for ${notRemoved.join(", ")}, whose data may still be being set up.`,
      `Deploy again, or remove the rest with \`skep stack rm ${Stack}\`. Volumes are kept.`,
    );
  } else if (stuck.length > 0)
    lines.push("The services have their former specs again, but not all of them run.");
  else if (previous?.outages.length)
    lines.push(`${undone}, but release ${previous.number} is not serving:`, ...previous.outages);
  else if (previous !== undefined && newVersionNotes.length === 0)
    lines.push(`The deploy was undone, and release ${previous.number} is serving.`);
  else if (Services.every(({ Action }) => Action === "create")) {
    lines.push("Its services were removed again. Their volumes are kept.");
  } else lines.push(`${undone}.`);
  if (hasMigration(release)) lines.push(migrationNote);
  return lines.join("\n");
}

/** One message for each service that stayed at its new version when the release was undone. */
export function notRolledBackNotes({ Progress = [] }: ReleaseJson): string[] {
  return Progress.filter(({ State, Note }) => State === "done" && Note).map(({ Note }) => Note);
}

export const migrationNote = "Going back does not undo a migration: the data stays as it is.";

/** Whether the release changes a job that other services wait for. */
export function hasMigration({ Services }: ReleaseJson): boolean {
  const awaited = Services.flatMap(({ DependsOn }) => DependsOn)
    .filter(({ Condition }) => Condition === "service_completed_successfully")
    .map(({ Service }) => Service);
  return Services.some(({ Name, Action }) => awaited.includes(Name) && Action !== "keep");
}
