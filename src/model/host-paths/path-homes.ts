import { posix } from "node:path";
import { isWithin } from "../../api/syntax/storage-path.ts";
import type { MadeFolder } from "../../gen/skep/MadeFolder.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { hostnameOf } from "../volumes/copies.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { locationOn } from "./locations.ts";
import {
  hasFilesAt,
  hasPath,
  hasVisibleFilesAt,
  pathAnswerOf,
  pathKindOn,
} from "./path-answers.ts";
import { pathHomesMax } from "./pinning.ts";

/** The node that has a service's data at a host path. The message has its name from a time when it covered less. */
export type PathHome = MadeFolder;

/** Pure: the home that the service itself has recorded for the path, under any name, or for a folder above it. */
export function ownHomeOf(
  view: VolumeView,
  service: Pick<Service, "madeFolders">,
  path: string,
): PathHome | undefined {
  const homes = service.madeFolders?.folders ?? [];
  return (
    homes.findLast((home) => home.path === path || isSameFolder(view, home, path)) ??
    homes.findLast((home) => contains(view, home, path))
  );
}

/**
 * Pure: the home that another service has recorded, on a node that is `allowed` or was removed. Services that mount one
 * folder, or one below the other, see the same files, unless constraints keep them apart.
 */
export function sharedHomeOf(
  view: VolumeView,
  path: string,
  allowed: readonly Node[],
): PathHome | undefined {
  const homesOf = (services: Iterable<Service>) =>
    [...services].flatMap(({ madeFolders }) => madeFolders?.folders ?? []);
  const ofRemoved = homesOf(view.cluster()?.removedServices?.services.toReversed() ?? []).filter(
    (home) => hasFilesAt(nodeOfHome(view, home), path),
  );
  const exists = allowed.some((node) => hasPath(node, path));
  return [...homesOf(view.all("service")), ...ofRemoved].find((home) => {
    const node = nodeOfHome(view, home);
    if (node !== undefined && !allowed.includes(node)) return false;
    if (!exists) return contains(view, home, path) || isWithin(home.path, posix.resolve(path));
    if (!contains(view, home, path) || pathKindOn(node, path) === "PATH_MISSING") return false;
    // A service with a folder above, such as a file browser, says nothing about where this one's files are.
    return (
      isSameFolder(view, home, path) ||
      hasVisibleFilesAt(node, path) ||
      !allowed.some((other) => hasVisibleFilesAt(other, path))
    );
  });
}

/** The node of a home. A host that has joined again has a new id, and is recognised by its name and its files. */
export function nodeOfHome(
  view: VolumeView,
  { nodeId, hostname, path }: PathHome,
): Node | undefined {
  return (
    view.get("node", nodeId) ??
    [...view.all("node")].find((node) => hostnameOf(node) === hostname && hasFilesAt(node, path))
  );
}

/** Pure: the home of a path that a task gets on this node. */
export function homeOn(view: VolumeView, node: Node, path: string): PathHome {
  const location = pathAnswerOf(node, path)?.location;
  const hasFilesElsewhere = [...view.all("node")].some(
    (other) => other.id !== node.id && hasFilesAt(other, path),
  );
  return {
    path,
    nodeId: node.id,
    hostname: hostnameOf(node),
    ...(location && { location }),
    ...(hasFilesElsewhere && { hasFilesElsewhere }),
  };
}

/** Pure: the service with the node as the home of these paths; the same object if it has them already. */
export function withPathHomes(
  view: VolumeView,
  service: Service,
  node: Node,
  paths: readonly string[],
): Service {
  const known = service.madeFolders?.folders ?? [];
  const added = [...new Set(paths)].filter(
    (path) => !known.some((home) => home.path === path && home.nodeId === node.id),
  );
  if (added.length === 0) return service;
  const homes = [
    ...known.filter(({ path }) => !added.includes(path)),
    ...added.map((path) => homeOn(view, node, path)),
  ];
  return { ...service, madeFolders: { folders: homes.slice(-pathHomesMax) } };
}

function isSameFolder(view: VolumeView, home: PathHome, path: string): boolean {
  const [ofPath, ofHome] = locationsAtHome(view, home, path);
  return ofPath === ofHome;
}

function contains(view: VolumeView, home: PathHome, path: string): boolean {
  return isWithin(path, home.path) || isWithin(...locationsAtHome(view, home, path));
}

function locationsAtHome(
  view: VolumeView,
  home: PathHome,
  path: string,
): [ofPath: string, ofHome: string] {
  const node = view.get("node", home.nodeId);
  return [locationOn(node, path).path, home.location ?? locationOn(node, home.path).path];
}
