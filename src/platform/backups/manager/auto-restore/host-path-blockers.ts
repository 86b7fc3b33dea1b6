import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { hostMountsOf, isLocalOn } from "../../../../model/host-paths/host-mounts.ts";
import { pathKindOn } from "../../../../model/host-paths/path-reports.ts";
import { isSystemPath, mayFailOverWithoutData } from "../../../../model/host-paths/pinning.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { usersToMoveAll } from "../../../storage/manager/volumes/placement-group.ts";
import type { ActiveVolumeUser } from "../../../storage/manager/volumes/volume-tasks.ts";

// The scheduler lets some services fail over without their host paths. A restore drops writes, so it is stricter.

/** Paths that are known to hold no data even before a node has reported on them. */
const runtimePath = /^\/(dev|proc|sys|(var\/)?run(?!\/media\/))(\/|$)|\.sock$/;

/** Blocks if a service of the group writes to its node's own disk, outside the volumes. */
export function hostDataBlocker(view: StoreView, group: readonly Volume[]): string {
  const home = view.get("node", group[0]?.home?.nodeId ?? "");
  for (const { service, hostMount } of hostMountsOfAll(view, usersToMoveAll(view, group))) {
    const { path, isWritable } = hostMount;
    if (!isWritable || isSystemPath(path) || mayFailOverWithoutData(service, hostMount)) continue;
    const text = `service ${nameOf(service)} writes to the host path ${path}`;
    const kind = pathKindOn(home, path);
    if (isLocalOn(home, hostMount) || kind === "PATH_MISSING")
      return `${text}, which has no backup`;
    if (kind === undefined && !runtimePath.test(path))
      return `${text}, which is not known to be a network share`;
  }
  return "";
}

/** Blocks if the node has reported that it lacks a host path of the users. */
export function missingPathBlocker(
  view: StoreView,
  users: readonly ActiveVolumeUser[],
  node: Node,
): string {
  const missing = hostMountsOfAll(view, users).find(
    ({ hostMount: { path, mayCreate } }) => !mayCreate && pathKindOn(node, path) === "PATH_MISSING",
  );
  return missing
    ? `node ${hostnameOf(node)} lacks the host path ${missing.hostMount.path} of service ${nameOf(missing.service)}`
    : "";
}

function hostMountsOfAll(view: StoreView, users: readonly ActiveVolumeUser[]) {
  const nodes = [...view.all("node")];
  return users.flatMap(({ service, next }) =>
    hostMountsOf(next, nodes).map((hostMount) => ({ service, hostMount })),
  );
}
