import type { Release } from "../../../../gen/skep/Release.ts";
import { hasSucceeded, isReleaseInProgress } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { Entry } from "../../model/entry.ts";

/** The start and end entries of a release (a deploy or rollback) that are new since `before`. Omits log lines. */
export function* releaseEntries(release: Release, before?: Release): Generator<Entry> {
  const { stack, number, rollbackTo, origin } = release;
  const begunMs = timestampMs(release.meta?.createdAt);
  const steps = release.steps
    .filter(({ action }) => action !== "STEP_KEEP")
    .map(({ name, action, image }) => ({ name, action, image }));
  const about = { stack, services: steps.map(({ name }) => name), user: origin?.user };
  // Includes the time, because release numbers restart after a stack is removed.
  const id = `release/${release.id}/${begunMs}`;
  if (before === undefined) {
    const files = release.files.filter(({ outcome }) => outcome === "changed");
    yield {
      ...about,
      id: `${id}/begun`,
      atMs: begunMs,
      fact: {
        type: "release-begun",
        number,
        rollbackTo,
        commit: origin?.gitCommit ?? "",
        variables: origin?.inputs?.changed ?? [],
        files: files.map(({ name }) => name),
        steps,
      },
    };
  }
  const hadAlreadyEnded = before !== undefined && !isReleaseInProgress(before);
  if (isReleaseInProgress(release) || hadAlreadyEnded) return;
  const atMs = Math.max(begunMs, timestampMs(release.endedAt));
  const error = hasSucceeded(release) ? undefined : (release.failure?.message ?? "");
  const fact = { type: "release-ended", number, tookMs: atMs - begunMs, error } as const;
  yield { ...about, id: `${id}/ended`, atMs, fact };
}
