import type { ProjectPlaceJson, ReleaseJson } from "../../api/wire/release.ts";
import { isWithin } from "../schema/project-paths.ts";

/** The copy of a project from which somebody deploys. All paths are absolute. */
export interface Checkout {
  /** Such as "ann@laptop:/home/ann/shop". */
  readonly name: string;
  /** The project's folder, and the top of its repository. */
  readonly folder: string;
  readonly top: string;
  readonly hasGit: boolean;
  /** Those with which its files may have been written. */
  readonly umasks: readonly number[];
  /** For a path that exists. */
  isIgnored(path: string): boolean;
  /** For paths that do not. That of a folder ends with "/". */
  wouldIgnore(paths: readonly string[]): ReadonlySet<string>;
  /** Whether the user has asked the cluster to forget what it has at this path. */
  isDropped(path: string): boolean;
}

/** Pure: the name of a release's checkout. Older clients record only the folder. */
export function senderAt(place: ProjectPlaceJson | undefined): string {
  return place?.Checkout?.Name ?? place?.Folder ?? "another client";
}

export function isSender({ name, top }: Pick<Checkout, "name" | "top">, sender: string): boolean {
  return sender === name || isWithin(sender, top);
}

/** Pure: the checkout that has sent a version of a secret or config. `releases` come newest first. */
export function senderOfVersion(releases: readonly ReleaseJson[], id: string): string {
  const first = releases.findLast(({ Secrets, Configs }) =>
    [...Secrets, ...Configs].some(({ ID }) => ID === id),
  );
  const recorded = releases.map(({ Place }) => Place?.Checkout?.Senders[id]).find(Boolean);
  return recorded ?? senderAt(first?.Place);
}

/** Pure: the mode that git gives under the umask 022, or undefined if this one was set on purpose. */
export function usualMode(mode: number, umasks: readonly number[]): number | undefined {
  const full = mode & 0o100 ? 0o777 : 0o666;
  // Folders inherit the setgid bit from the place of the clone.
  return umasks.some((umask) => (full & ~umask) === (mode & ~0o2000)) ? full & ~0o022 : undefined;
}
