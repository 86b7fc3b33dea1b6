import { isReleaseInProgress, type ReleaseJson } from "../../api/wire/release.ts";
import { ClusterError } from "../../base/errors.ts";
import { notice, type OperationSession } from "../session.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import { redactStoredValues } from "../stacks/stored-values.ts";
import { awaitRoutes } from "../wait/await-outcome.ts";
import { warnOfObsoleteTasks } from "../wait/unconfirmed-stops.ts";
import type { ReleaseSession } from "./events.ts";
import { followRelease } from "./follow-release.ts";
import { readOutageMessages } from "./serving.ts";

/** A stack's releases, newest first, and whether the current one serves. Throws NOT_FOUND if there are none. */
export async function readHistory(
  session: OperationSession,
  stack: string,
): Promise<{ readonly releases: readonly ReleaseJson[]; readonly isServing: boolean }> {
  const releases = await openHistory(session, stack);
  if (releases.length === 0) throw noReleases(stack);
  const current = releases.find(({ State }) => State === "deployed");
  const outages = current && (await readOutageMessages(session, current));
  return { releases, isServing: outages?.length === 0 };
}

/** One release, with its specs and compose file. */
export async function readRelease(
  session: OperationSession,
  stack: string,
  number: number,
): Promise<ReleaseJson> {
  await openHistory(session, stack);
  return await getRelease(session, stack, number);
}

/** Waits for a release, by default the newest, and rejects if it has failed. `caveat` limits its success. */
export async function waitForRelease(
  session: ReleaseSession,
  stack: string,
  requested: number | undefined,
  isQuiet: boolean,
): Promise<{ readonly number: number; readonly caveat: string | undefined }> {
  const [newest] = await openHistory(session, stack);
  const number = requested ?? newest?.Number;
  if (number === undefined) throw noReleases(stack);
  const release = await getRelease(session, stack, number, { isBrief: true });
  if (!isQuiet && isReleaseInProgress(release))
    session.emit(notice(`Waiting for release ${number} of stack ${stack}`));
  await followRelease(session, release, isQuiet);
  await awaitRoutes(session, ({ Stack }) => Stack === stack);
  return { number, caveat: await warnOfObsoleteTasks(session, "stack", stack) };
}

export interface ComparedReleases {
  readonly before: ReleaseJson;
  readonly after: ReleaseJson;
  /** The releases whose manual changes lie between the two or, without `to`, up to now. Oldest first. */
  readonly between: readonly ReleaseJson[];
}

/** Reads two releases for a diff. `from` 0 stands for an empty stack, and `to` defaults to the current release. */
export async function compareReleases(
  session: OperationSession,
  stack: string,
  from: number,
  to: number | undefined,
): Promise<ComparedReleases> {
  const releases = await openHistory(session, stack);
  const second = to ?? releases.find(({ State }) => State === "deployed")?.Number ?? from;
  const before = from === 0 ? undefined : await getRelease(session, stack, from);
  const after = await getRelease(session, stack, second);
  const end = to === undefined ? Number.POSITIVE_INFINITY : Math.max(from, second);
  return {
    before: before ?? { ...after, Services: [], Networks: [], Secrets: [], Configs: [] },
    after,
    between: releases
      .filter((release) => release.Number >= Math.min(from, second) && release.Number < end)
      .toReversed(),
  };
}

// Releases contain stored values, so these are hidden before anything is shown.
async function openHistory(session: OperationSession, stack: string): Promise<ReleaseJson[]> {
  const releases = await listReleases(session, stack);
  await redactStoredValues(session, stack);
  return releases;
}

function noReleases(stack: string): ClusterError {
  return new ClusterError(
    "NOT_FOUND",
    `stack ${stack} has no releases; \`skep deploy\` makes them`,
  );
}
