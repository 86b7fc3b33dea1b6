import { policyLabel } from "../../../../api/syntax/volume-labels.ts";
import { formatBytes } from "../../../../base/size.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { diskFaultIn, shortagesOf } from "../../../../model/pressure.ts";
import {
  activeCopyOn,
  copiesOn,
  hostnameOf,
  inventoryOf,
} from "../../../../model/volumes/copies.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import { volumesOfTask } from "../../../../model/volumes/tracking.ts";
import { faultNote } from "../../../../model/volumes/volume-notes.ts";
import { isUp } from "../../../../scheduler/filters/ready.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { foreignTasksOn } from "./foreign-users.ts";
import { homeSizeOf, unreservedBytesOf } from "./free-space.ts";
import { tasksMounting } from "./volume-tasks.ts";

// Checks whether volumes can be transferred to a node. Each `…Blocker` returns a reason for an error message, or "" if
// nothing blocks. A volume's home is its one valid copy, and its users are the services that mount it.

/** Headroom on the destination, because volumes grow and the node stores its own data on the same disk. */
const spareShare = 0.1;
const spareBytes = 16 * 2 ** 20;

/** Why a volume cannot be moved off its home node. */
export function sourceBlocker(view: StoreView, volume: Volume): string {
  const { id, name, home, labels } = volume;
  if (volumePolicyOf(labels) === "stay") return `volume ${id} has the label ${policyLabel}=stay`;
  if (home === null) return `volume ${id} has no data yet`;
  const state = homeStateOf(view, name, home);
  if (state.kind === "activating") return `volume ${id} is just arriving on node ${home.hostname}`;
  if (state.kind !== "ready") return faultNote(view, volume, state);
  const missing = capabilityBlocker(state.node, "rsync");
  if (missing !== "") return missing;
  if (inventoryOf(state.node)?.address === "") {
    return `node ${home.hostname} cannot send volumes: run "skep system doctor" there`;
  }
  if (home.copyId === "") return `volume ${id} has no data yet`;
  return untrackedUserBlocker(view, state.node, volume);
}

/** Why a node cannot receive the volumes, apart from disk space. */
export function targetBlocker(view: StoreView, volumes: readonly Volume[], node: Node): string {
  const host = hostnameOf(node);
  if (!isUp(node)) return `node ${host} is not connected`;
  const fault = diskFaultIn(shortagesOf(node));
  if (fault !== undefined) return `node ${host} has a ${fault.resource}`;
  const missing = capabilityBlocker(node);
  if (missing !== "") return missing;
  for (const volume of volumes) {
    const other = view
      .volumesNamed(volume.name)
      .filter(({ id }) => id !== volume.id)
      .find(({ home, transfer }) => home?.nodeId === node.id || transfer?.toNodeId === node.id);
    if (other !== undefined) return `node ${host} has volume ${other.id}, with the same name`;
    const isExternal = copiesOn(node, volume.name).some(({ state }) => state === "COPY_EXTERNAL");
    if (isExternal) return `node ${host} has a volume ${volume.name} with a device or plugin`;
    const user = untrackedUserBlocker(view, node, volume);
    if (user !== "") return user;
  }
  return "";
}

/** Blocks if the node has not reported its volumes, or `program` is not installed there. */
export function capabilityBlocker(node: Node, program?: string): string {
  const inventory = inventoryOf(node);
  const host = hostnameOf(node);
  if (inventory === undefined) return `node ${host} has not reported its volumes yet`;
  if (program === undefined || !inventory.missingPrograms.includes(program)) return "";
  return `node ${host} has no ${program}: install it there with "apt install ${program}"`;
}

/** Blocks if the volumes do not fit on the node's disk, counting those that are on their way there. */
export function spaceBlocker(view: StoreView, volumes: readonly Volume[], node: Node): string {
  const size = volumes.reduce((sum, volume) => sum + homeSizeOf(view, volume), 0);
  const needed = size * (1 + spareShare) + spareBytes;
  const free = unreservedBytesOf(view, node, volumes);
  if (free >= needed) return "";
  return `node ${hostnameOf(node)} has ${formatBytes(free)} free, but needs ${formatBytes(needed)}`;
}

// Standalone containers and untracked tasks, such as those of global services, would not follow the volume, so they
// block its transfer. Tasks of other stacks do not, because the transfer stops them.
function untrackedUserBlocker(view: StoreView, node: Node, volume: Volume): string {
  const prefix = `volume ${volume.name} on node ${hostnameOf(node)} is used by`;
  const [container] = activeCopyOn(node, volume.name)?.containers ?? [];
  if (container !== undefined) return `${prefix} container ${container}: remove that container`;
  const foreignTasks = foreignTasksOn(view, volume, node.id);
  const task = tasksMounting(view, node.id, volume.name).find(
    (candidate) =>
      isLive(candidate) &&
      !foreignTasks.includes(candidate) &&
      !volumesOfTask(view, candidate).some(({ id }) => id === volume.id),
  );
  if (task === undefined) return "";
  if (task.spec?.oneOff) return `${prefix} "skep service run ${task.serviceAnnotations?.name}"`;
  return `${prefix} service ${task.serviceAnnotations?.name}, which would not follow it`;
}
