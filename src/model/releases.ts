import { stackLabel } from "../api/syntax/stack-label.ts";
import { memoize } from "../base/memoize.ts";
import type { Annotations } from "../gen/skep/Annotations.ts";
import type { Release } from "../gen/skep/Release.ts";
import { imagesOfSpec } from "./images/spec-images.ts";

/** The part of the store that holds releases. A release is one numbered deploy or rollback of a stack. */
export interface ReleaseView {
  all(table: "release"): Iterable<Release>;
}

export function releaseId(stack: string, number: number): string {
  return `${stack}/${number}`;
}

/** The history of a stack: its retained releases, newest first. */
export function releasesOf(view: ReleaseView, stack: string): Release[] {
  return storedReleasesOf(view, stack).filter(({ isTransient }) => !isTransient);
}

/** Like `releasesOf`, with the transient releases that `stack deploy` makes. */
export function storedReleasesOf(view: ReleaseView, stack: string): Release[] {
  return [...view.all("release")]
    .filter((release) => release.stack === stack)
    .sort((a, b) => b.number - a.number);
}

/** The release of a stack that is in progress, transient or not. */
export function activeReleaseOf(view: ReleaseView, stack: string): Release | undefined {
  return storedReleasesOf(view, stack).find(isReleaseInProgress);
}

/** Whether the leader still has to change services for the release. */
export function isReleaseInProgress({ state }: Release): boolean {
  return state === "RELEASE_DEPLOYING" || state === "RELEASE_UNDOING";
}

export function hasSucceeded({ state }: Release): boolean {
  return state === "RELEASE_DEPLOYED";
}

/** The stack that an object belongs to by its label, or "". */
export function stackOfSpec(spec: { annotations: Annotations | null } | null | undefined): string {
  return spec?.annotations?.labels[stackLabel] ?? "";
}

/** The images to which a rollback or a failed deploy may return, and those that a deploy is about to use. */
export function imagesOfRelease({ steps }: Release): string[] {
  return steps
    .flatMap(({ image, spec, before }) => [
      ...new Set([image, ...imagesOfSpec(spec?.task)]),
      ...imagesOfSpec(before?.task),
    ])
    .filter(Boolean);
}

/** The newest successful release with a git commit. `releases` must belong to one stack and be sorted newest first. */
export function releaseWithCommit(releases: readonly Release[]): Release | undefined {
  return releases.find((release) => hasSucceeded(release) && release.origin?.gitCommit);
}

export const completionCondition = "service_completed_successfully";

/** Whether one of the steps waits until the service of this name has completed. */
export function isAwaited(steps: readonly Release["steps"][number][], name: string): boolean {
  return awaitedNamesOf(steps).has(name);
}

const awaitedNamesOf = memoize((steps: readonly Release["steps"][number][]) => {
  const dependencies = steps.flatMap(({ dependsOn }) => dependsOn);
  const awaited = dependencies.filter(({ condition }) => condition === completionCondition);
  return new Set(awaited.map(({ service }) => service));
});
