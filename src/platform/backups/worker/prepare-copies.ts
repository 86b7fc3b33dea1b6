import { statfs } from "node:fs/promises";
import { type Clock, sleep } from "../../../base/clock.ts";
import { ClusterError } from "../../../base/errors.ts";
import { formatBytes } from "../../../base/size.ts";
import { recentMsMax } from "../../storage/worker/rsync/listing.ts";
import type { StagedMember, Survey } from "./backup-job.ts";
import { type PreUpload, preUpload } from "./pre-upload.ts";
import { canClone } from "./reflinks.ts";
import { planSpace, type SpaceFacts } from "./space-plan.ts";
import { surveyVolume } from "./survey.ts";

/** What to change when a backup lacks space. */
export const spaceAdvice = "free some space, or schedule the backup for a time with fewer writes";

/** A member whose scratch folder has its latest survey. */
export interface SurveyedMember extends StagedMember {
  readonly survey: Survey;
}

/** A member that is ready to be copied. */
export interface PreparedMember extends SurveyedMember {
  /** Whether its changed files are copied as reflinks. */
  readonly isCloned: boolean;
}

export interface Preparation extends PreUpload {
  /** The folder of all volumes. */
  readonly root: string;
  /** The free space that the backup must leave. */
  readonly reserveBytes: number;
  readonly clock: Clock;
}

/** Pre-uploads changed files until the rest fits on the disk. Throws RESOURCE_EXHAUSTED if it never does. */
export async function prepareCopies(
  surveyed: readonly SurveyedMember[],
  context: Preparation,
): Promise<PreparedMember[]> {
  const { root, job, clock } = context;
  const members: PreparedMember[] = [];
  for (const member of surveyed)
    members.push({ ...member, isCloned: await canClone(member, root, job.signal) });
  const updateCopied = async (update: (member: PreparedMember) => Promise<StagedMember>) => {
    for (const [index, member] of members.entries()) {
      if (!needsSpace(member)) continue;
      const { baseline } = await update(member);
      members[index] = { ...member, baseline, survey: await surveyVolume(member, job.signal) };
    }
  };
  const first = await measureSpace(members, Infinity, context);
  if (planSpace({ ...first, recentBytes: 0 }) === "copy") return members;
  if (first.recentBytes > 0) {
    // Tell the files that are being written from those that were written just before the backup.
    await sleep(clock, recentMsMax, job.signal);
    await updateCopied(async (member) => member);
  }
  // The loop ends, because each round must halve the changes.
  for (let neededBeforeBytes = Infinity; ;) {
    const facts = await measureSpace(members, neededBeforeBytes, context);
    const plan = planSpace(facts);
    if (plan === "copy") return members;
    if (plan === "fail") throw lackOfSpace(facts);
    neededBeforeBytes = facts.neededBytes;
    await updateCopied((member) => preUpload(member, context));
  }
}

function needsSpace({ isCloned, survey }: PreparedMember): boolean {
  return !isCloned && survey.changedBytes > 0;
}

async function measureSpace(
  members: readonly PreparedMember[],
  neededBeforeBytes: number,
  { root, reserveBytes }: Preparation,
): Promise<SpaceFacts> {
  const sumOf = (key: keyof Survey) =>
    members.filter(needsSpace).reduce((sum, { survey }) => sum + survey[key], 0);
  const { bavail, bsize } = await statfs(root);
  const usableBytes = Math.max(0, bavail * bsize - reserveBytes);
  return {
    neededBytes: sumOf("changedBytes"),
    recentBytes: sumOf("recentBytes"),
    usableBytes,
    neededBeforeBytes,
  };
}

function lackOfSpace({
  neededBytes,
  recentBytes,
  usableBytes,
  neededBeforeBytes,
}: SpaceFacts): ClusterError {
  // Before a pre-upload, the changes include files that are at rest.
  const bytes = neededBeforeBytes === Infinity ? recentBytes : neededBytes;
  return new ClusterError(
    "RESOURCE_EXHAUSTED",
    `the backup needs ${formatBytes(bytes)} for a copy beside the volume, but only ${formatBytes(usableBytes)} are free. That is the size of the files that change while it runs, which XFS and Btrfs would clone instead: ${spaceAdvice}`,
  );
}
