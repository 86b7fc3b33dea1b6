import type { Release } from "../../../../gen/skep/Release.ts";
import type { Entry } from "../../../../model/journal/entry.ts";
import { hasSucceeded, isUnderWay } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";

/** Pure: the beginning and the end of a release, as far as `before` had not come. Its log lines are left out. */
export function* releaseEntries(release: Release, before?: Release): Generator<Entry> {
  const { stack, number, rollbackTo, origin } = release;
  const begunMs = timestampMs(release.meta?.createdAt);
  const steps = release.steps
    .filter(({ action }) => action !== "STEP_KEEP")
    .map(({ name, action, image }) => ({ name, action, image }));
  const about = { stack, services: steps.map(({ name }) => name), user: origin?.user };
  // Numbers begin anew when a stack was removed.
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
  if (isUnderWay(release) || (before && !isUnderWay(before))) return;
  const atMs = Math.max(begunMs, timestampMs(release.endedAt));
  const error = hasSucceeded(release) ? undefined : (release.failure?.message ?? "");
  const fact = { type: "release-ended", number, tookMs: atMs - begunMs, error } as const;
  yield { ...about, id: `${id}/ended`, atMs, fact };
}
