import { dirname, isAbsolute, relative, resolve } from "node:path";
import type { ProjectPlaceJson } from "../../api/wire/release.ts";
import { isWithin, type ProjectPaths, projectRelativePath } from "../schema/project-paths.ts";

// A label is the stable identity of a mounted path: its spelling at the first deploy. Labels determine volume names and
// are part of service specs, so they must survive a move of the compose file, which changes relative paths, and a
// deploy by another user, whose "~" differs.

export interface PathLabels {
  /** The absolute path in this checkout that a label refers to. */
  pathOf(label: string): string;
  labelOf(path: string): string;
  /** Maps the current spelling of a path to its label, where the two differ. Stored in the release record. */
  readonly recorded: Record<string, string>;
}

export interface ProjectPlaces {
  /** The project's location in the newest release that recorded one. */
  readonly last?: ProjectPlaceJson | undefined;
  /** The project's location in this checkout. */
  readonly here?: ProjectPlaceJson | undefined;
}

/** Matches paths with labels. `known` lists the stack's existing labels and bind mount sources, those in use first. */
export function pathLabels(
  paths: ProjectPaths,
  known: readonly string[],
  places: ProjectPlaces,
): PathLabels {
  // `inHome` maps each mounted path in the user's home folder to its spelling with "~".
  const { folder, inHome } = paths;
  const relativeLabels = [...new Set(known)].filter((knownLabel) => !isAbsolute(knownLabel));
  const labels = projectPathLabels(paths, relativeLabels, places);
  for (const [path, name] of inHome) labels.set(path, homeLabel(name, known, places) ?? path);
  const byLabel = new Map([...labels].map(([path, label]) => [label, path]));
  const spellings = [...labels].map(([path, label]) => [
    inHome.get(path) ?? projectRelativePath(folder, path),
    label,
  ]);
  return {
    pathOf: (label) => byLabel.get(label) ?? resolve(folder, label),
    labelOf: (path) => labels.get(path) ?? path,
    recorded: Object.fromEntries(spellings.filter(([name, label]) => name !== label)),
  };
}

// Maps paths to labels. Each known label goes to the path that it most likely denotes now. The remaining mounted paths
// (`inProject`) get new labels.
function projectPathLabels(
  { folder, inProject }: ProjectPaths,
  known: readonly string[],
  places: ProjectPlaces,
): Map<string, string> {
  const spellings = new Map(
    Object.entries(places.last?.Checkout?.PathLabels ?? {}).map(([name, label]) => [label, name]),
  );
  const resolveFrom = (start: string) => (label: string) =>
    resolve(start, spellings.get(label) ?? label);
  const previous = previousFolder(folder, places);
  const stripLeadingDots = (name: string) => name.replace(/^(\.\.?\/)+/, "");
  const findBySuffix = (label: string) =>
    inProject.find(
      (path) => stripLeadingDots(projectRelativePath(folder, path)) === stripLeadingDots(label),
    );
  // A mounted folder either stayed in place or moved with the compose file. If the compose file's previous location is
  // unknown, it may have moved up or down the tree.
  const guesses = previous
    ? [resolveFrom(previous), resolveFrom(folder)]
    : [resolveFrom(folder), resolveFrom(dirname(folder)), findBySuffix];
  const labels = new Map<string, string>();
  const unassigned = new Set(known);
  // Best matches first: a mounted path, then a parent of a mounted path, then any path.
  const matchers = [
    (path: string) => inProject.includes(path),
    (path: string) => inProject.some((mounted) => isWithin(mounted, path)),
    () => true,
  ];
  const candidates = guesses.flatMap((guess) =>
    known.map((label) => ({ label, path: guess(label) })),
  );
  for (const fits of matchers) {
    for (const { label, path } of candidates) {
      if (!path || !fits(path)) continue;
      if (labels.has(path) || !unassigned.has(label)) continue;
      labels.set(path, label);
      unassigned.delete(label);
    }
  }
  for (const path of inProject.filter((mounted) => !labels.has(mounted))) {
    let label = projectRelativePath(folder, path);
    // Appending "/." makes the label unique without changing the path that it denotes.
    while (known.includes(label)) label += "/.";
    labels.set(path, label);
  }
  return labels;
}

// The folder of the compose file at the last release, translated to a path in this checkout.
function previousFolder(folder: string, { last, here }: ProjectPlaces): string | undefined {
  if (!last || !here) return undefined;
  const areBothInGit = last.RepositoryMarks.length > 0 && here.RepositoryMarks.length > 0;
  if (areBothInGit)
    return resolve(folder, relative(`/${here.FolderInRepository}`, `/${last.FolderInRepository}`));
  return isWithin(last.Folder, folder) || isWithin(folder, last.Folder) ? last.Folder : undefined;
}

// Finds the existing label for a path such as "~/data", which another user may have deployed from their home folder.
function homeLabel(
  name: string,
  known: readonly string[],
  { last }: ProjectPlaces,
): string | undefined {
  const recorded = last?.Checkout?.PathLabels[name];
  if (recorded !== undefined && known.includes(recorded)) return recorded;
  const tail = name.slice("~".length);
  return known.find((label) => {
    const home = label.slice(0, label.length - tail.length);
    if (!label.endsWith(tail) || !isAbsolute(home)) return false;
    const isUsualHome = /^\/(root|(home|Users)\/[^/]+)$/.test(home);
    // If a release has no `Checkout`, any folder that contained its project may have been the deployer's home.
    const containedProject = last !== undefined && !last.Checkout && isWithin(last.Folder, home);
    return isUsualHome || containedProject;
  });
}
