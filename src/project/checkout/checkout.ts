import type { ProjectPlaceJson, ReleaseJson } from "../../api/wire/release.ts";
import { isWithin } from "../schema/project-paths.ts";

/** The working copy of a project from which a user deploys. All paths are absolute. */
export interface Checkout {
  /** Such as "ann@laptop:/home/ann/shop". */
  readonly name: string;
  /** The project's folder. */
  readonly folder: string;
  /** The root of the repository that contains the project. */
  readonly repoRoot: string;
  readonly hasGit: boolean;
  /** The umasks under which the checkout's files may have been created. */
  readonly umasks: readonly number[];
  /** Whether git ignores an existing path. */
  isIgnored(path: string): boolean;
  /** Returns the paths that git would ignore if they existed. Folder paths must end with "/". */
  wouldIgnore(paths: readonly string[]): ReadonlySet<string>;
  /** Whether the user has asked the cluster to discard the files that it stores for this path. */
  isDropped(path: string): boolean;
  /** Whether this very working copy had the path in an earlier deploy, and has deleted it since. */
  hasDeleted(path: string): boolean;
}

/** The name of the checkout that deployed a release (one numbered deploy). A release may have only the folder. */
export function senderOfRelease(place: ProjectPlaceJson | undefined): string {
  return place?.Checkout?.Name ?? place?.Folder ?? "another client";
}

/** Whether `sender`, a recorded checkout name or folder, refers to this checkout. */
export function isSender(
  { name, repoRoot }: Pick<Checkout, "name" | "repoRoot">,
  sender: string,
): boolean {
  return sender === name || isWithin(sender, repoRoot);
}

/** Whether two names stand for the same source of variables. CI has a new checkout for every run, which all count as one. */
export function isSameCheckout(a: string, b: string): boolean {
  return a === b || (isCiCheckout(a) && isCiCheckout(b));
}

export function isCiCheckout(name: string): boolean {
  return name.startsWith("CI:");
}

/** Whether the private values that `sender` has supplied count as this checkout's. */
export function isOwnSource(
  checkout: Pick<Checkout, "name" | "repoRoot">,
  sender: string,
): boolean {
  return sender !== "" && (isSender(checkout, sender) || isSameCheckout(sender, checkout.name));
}

/** Whether the stack's successful releases name no other checkout. That holds before its first deploy. */
export function isSoleCheckout(
  checkout: Pick<Checkout, "name" | "repoRoot">,
  releases: readonly Pick<ReleaseJson, "Place" | "State">[],
): boolean {
  return releases.every(
    ({ State, Place }) =>
      State !== "deployed" || !Place || isOwnSource(checkout, senderOfRelease(Place)),
  );
}

/** The name of the checkout that uploaded a version of a secret or config. `releases` are sorted newest first. */
export function senderOfVersion(releases: readonly ReleaseJson[], id: string): string {
  const oldestUse = releases.findLast(({ Secrets, Configs }) =>
    [...Secrets, ...Configs].some(({ ID }) => ID === id),
  );
  const recorded = releases.map(({ Place }) => Place?.Checkout?.Senders[id]).find(Boolean);
  return recorded ?? senderOfRelease(oldestUse?.Place);
}

/**
 * If `mode` is what git creates under one of `umasks`, returns its equivalent under umask 022. Returns undefined for
 * any other mode, which the user must have set deliberately.
 */
export function normalizedGitMode(mode: number, umasks: readonly number[]): number | undefined {
  const isExecutable = (mode & 0o100) !== 0;
  const unmasked = isExecutable ? 0o777 : 0o666;
  // Folders inherit the setgid bit from the parent folder of the clone.
  const withoutSetgid = mode & ~0o2000;
  const isGitMode = umasks.some((umask) => (unmasked & ~umask) === withoutSetgid);
  return isGitMode ? unmasked & ~0o022 : undefined;
}
