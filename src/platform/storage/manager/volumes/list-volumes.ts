import { asideOriginIn } from "../../../../api/syntax/managed-volume.ts";
import { defined } from "../../../../base/defined.ts";
import type { OtherCopy } from "../../../../gen/skep/OtherCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeCopy } from "../../../../gen/skep/VolumeCopy.ts";
import type { VolumeInfo } from "../../../../gen/skep/VolumeInfo.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { isRepositoryUnavailable } from "../../../../model/backups/repository-state.ts";
import { removedServicesByFile } from "../../../../model/managed/records.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { toTimestamp } from "../../../../model/time.ts";
import {
  type CopyOnNode,
  copiesOf,
  hostnameOf,
  inventoryOf,
  isDown,
} from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import { homeLocationText, unfinishedNote } from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { databasesOf } from "../../model/database-storage.ts";
import { type Condition, conditionOf, transferInfoOf } from "./describe-volume.ts";
import { expiryMsOf } from "./refresh-volume.ts";

/** Maps each volume name to the services that mount it, whether or not the cluster tracks the volume. */
export type ServicesByVolume = ReadonlyMap<string, ReadonlySet<string>>;

/** All copies of one volume name on all nodes, by the volume record that they belong to. */
export interface GroupedCopies {
  /** For each volume: its home copy (the valid one), its previous copies, and candidates for its home. */
  readonly byVolumeId: ReadonlyMap<string, readonly CopyOnNode[]>;
  /** Node-local volumes, which belong to no record. */
  readonly local: readonly CopyOnNode[];
}

/** All volumes of the cluster, or those with this id or name, sorted by id and node. */
export function listVolumes(view: StoreView, ref = ""): VolumeInfo[] {
  const services = servicesByVolume(view);
  const [refName = ""] = ref.split("@"); // An id is NAME or NAME@SERVICE.
  const infos = (ref === "" ? volumeNames(view) : [refName]).flatMap((name) => {
    const { byVolumeId, local } = groupCopies(view, name, services);
    const recorded = view
      .volumesNamed(name)
      .filter((volume) => isListed(volume, byVolumeId.get(volume.id) ?? []))
      .map((volume) => recordedInfo(view, volume, byVolumeId.get(volume.id) ?? []));
    return [
      ...recorded,
      ...local.map((located) => localInfo(located, services.get(name) ?? new Set())),
    ];
  });
  const removed = removedServicesByFile(view);
  return infos
    .filter(({ id }) => ref === "" || id === ref)
    .map((info) => ({ ...info, ...defined({ fileOfRemoved: removed.get(info.name) }) }))
    .sort((a, b) => (`${a.id} ${a.hostname}` < `${b.id} ${b.hostname}` ? -1 : 1));
}

/** The names of all volumes that are recorded or that a node has reported. */
export function volumeNames(view: StoreView): string[] {
  const reported = [...view.all("node")].flatMap((node) => inventoryOf(node)?.copies ?? []);
  return [...new Set([...view.all("volume"), ...reported].map(({ name }) => name))];
}

export function servicesByVolume(view: StoreView): ServicesByVolume {
  const found = new Map<string, Set<string>>();
  for (const service of view.all("service")) {
    if (service.pendingDelete) continue;
    const first = taskOfSlot(service, 1);
    const isPerSlot = namedVolumesOf(first).some((volume) => volume.isPerSlot);
    const slots = isPerSlot ? Math.max(1, desiredReplicas(service)) : 1;
    const planned = Array.from({ length: slots }, (_, at) => taskOfSlot(service, at + 1));
    const tasks = [...planned, ...view.tasksOfService(service.id).filter(isLive)];
    // `kept` lists the managed volumes, which the spec does not name.
    for (const { name } of [...tasks.flatMap(namedVolumesOf), ...(service.kept?.volumes ?? [])]) {
      found.set(name, (found.get(name) ?? new Set()).add(nameOf(service)));
    }
  }
  return found;
}

/**
 * Assigns the copies of a name to volume records. A mountable copy that no record references counts as a stale copy of
 * the first record, unless another service or a container may be using it.
 */
export function groupCopies(
  view: StoreView,
  name: string,
  services: ServicesByVolume,
): GroupedCopies {
  const volumes = view.volumesNamed(name).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const users = new Set(volumes.flatMap(currentUsersOf));
  const hasOtherUsers = [...(services.get(name) ?? [])].some((service) => !users.has(service));
  const byVolumeId = new Map<string, CopyOnNode[]>();
  const local: CopyOnNode[] = [];
  for (const located of copiesOf(view.all("node"), name)) {
    const { state, containers } = located.copy;
    if (state === "COPY_INCOMING") continue;
    const isNodeLocal =
      state === "COPY_EXTERNAL" ||
      (state === "COPY_ACTIVE" && (hasOtherUsers || containers.length > 0));
    const volume =
      volumes.find((candidate) => references(candidate, located)) ??
      (isNodeLocal ? undefined : volumes[0]);
    if (volume === undefined) local.push(located);
    else byVolumeId.set(volume.id, [...(byVolumeId.get(volume.id) ?? []), located]);
  }
  return { byVolumeId, local };
}

/** Whether the copy is the volume's home. */
export function isHome({ home }: Volume, { node, copy }: CopyOnNode): boolean {
  if (!home) return false;
  const isCopyReported = home.copyId !== "";
  if (isCopyReported) return home.copyId === copy.id;
  return home.nodeId === node.id && copy.state === "COPY_ACTIVE";
}

function references(volume: Volume, located: CopyOnNode): boolean {
  const { id } = located.copy;
  return (
    isHome(volume, located) ||
    volume.transfer?.copyId === id ||
    volume.discardedCopyIds.includes(id) ||
    volume.replaced.some(({ copyId }) => copyId === id)
  );
}

// A removed volume is hidden at once, unless the deletion of a copy waits for a node that is down.
function isListed(volume: Volume, copies: readonly CopyOnNode[]): boolean {
  if (volume.home !== null || volume.transfer !== null) return true;
  const remains = ({ node, copy }: CopyOnNode) =>
    isDown(node) || !volume.discardedCopyIds.includes(copy.id);
  return currentUsersOf(volume).length > 0 || copies.some(remains);
}

function recordedInfo(view: StoreView, volume: Volume, copies: readonly CopyOnNode[]): VolumeInfo {
  const { id, name, labels, home, failure, backups, transfer, discardedCopyIds } = volume;
  const homeCopy = copies.find((located) => isHome(volume, located));
  // TRANSFER_USE switches to an existing copy, whereas other transfers fill a new one.
  const isIncoming = (copyId: string) =>
    transfer?.copyId === copyId && transfer.kind !== "TRANSFER_USE";
  const others = copies.filter(
    (located) =>
      located !== homeCopy &&
      !discardedCopyIds.includes(located.copy.id) &&
      !isIncoming(located.copy.id),
  );
  return {
    id,
    name,
    policy: volumePolicyOf(labels),
    labels,
    ...defined({ ownerStack: volumeSubject(volume).stack || undefined }),
    nodeId: home?.nodeId ?? "",
    hostname: home?.hostname ?? "",
    sizeBytes: homeCopy?.copy.sizeBytes ?? 0,
    users: [...currentUsersOf(volume), ...(homeCopy?.copy.containers ?? [])],
    databases: databasesOf(volume),
    ...listedCondition(view, volume),
    transfer: transferInfoOf(view, volume),
    failure,
    otherCopies: others.map((located) => otherCopyOf(located, volume)),
    backups,
    ...(isRepositoryUnavailable(view.cluster()) && { isRepositoryUnavailable: true }),
  };
}

// A split volume, whose replicas each use their node's own copy, is noted only in the list. `conditionOf` omits it,
// because its notes also appear as task errors.
function listedCondition(view: StoreView, volume: Volume): Condition {
  const condition = conditionOf(view, volume);
  const user = volume.users.find(({ isSplit }) => isSplit);
  if (user === undefined || condition.note !== "") return condition;
  const note = `${homeLocationText(volume)} and does not follow service ${user.service}, whose replicas use each node's own copy until it is scaled to 1`;
  return { ...condition, note };
}

function otherCopyOf({ node, copy }: CopyOnNode, volume?: Volume): OtherCopy {
  const replaced = volume?.replaced.find(({ copyId }) => copyId === copy.id);
  const expiryMs = replaced && expiryMsOf(replaced);
  const replacedBy = replaced?.expires
    ? "TRANSFER_MOVE"
    : (replaced?.failoverKind ?? replaced?.replacedBy);
  return {
    id: copy.id,
    nodeId: node.id,
    hostname: hostnameOf(node),
    sizeBytes: copy.sizeBytes,
    // A copy that is set aside is complete, but no container can mount it.
    isAside: copy.state === "COPY_ASIDE" || replaced !== undefined,
    since: replaced?.at ?? copy.since,
    expiresAt: expiryMs === undefined ? null : toTimestamp(expiryMs),
    ...(replacedBy && { replacedBy }),
  };
}

function localCondition(located: CopyOnNode): Condition {
  const { node, copy } = located;
  const hostname = hostnameOf(node);
  if (copy.state === "COPY_ASIDE")
    return {
      state: "lost",
      note: `only an old copy of volume ${copy.name} is on node ${hostname}`,
    };
  if (isDown(node))
    return {
      state: "unreachable",
      note: `volume ${copy.name} is on node ${hostname}, which is down`,
    };
  if (copy.unfinishedAdoption)
    return { state: "unfinished", note: unfinishedNote(copy.name, located) };
  return { state: "ready", note: asideNote(copy) };
}

function localInfo(located: CopyOnNode, services: ReadonlySet<string>): VolumeInfo {
  const { node, copy } = located;
  const hostname = hostnameOf(node);
  const isAside = copy.state === "COPY_ASIDE";
  const cacheOrLocal = volumePolicyOf(copy.labels) === "cache" ? "cache" : "local";
  const condition = localCondition(located);
  return {
    id: copy.name,
    name: copy.name,
    policy: copy.state === "COPY_EXTERNAL" ? "external" : cacheOrLocal,
    labels: copy.labels,
    nodeId: node.id,
    hostname,
    sizeBytes: isAside ? 0 : copy.sizeBytes,
    users: isAside ? [] : [...services, ...copy.containers],
    databases: [],
    ...condition,
    transfer: null,
    failure: null,
    otherCopies: isAside ? [otherCopyOf(located)] : [],
    backups: null,
  };
}

/** For a volume that preserves files which Skep has replaced elsewhere, says how to get them back. Otherwise "". */
function asideNote({ name, labels }: VolumeCopy): string {
  const origin = asideOriginIn(labels);
  if (origin === undefined) return "";
  // The origin is a host path, or "VOLUME[/SUBPATH]", which `volume cp` spells "VOLUME:/[SUBPATH]".
  const target = origin.startsWith("/") ? "FOLDER" : origin.replace(/\/|$/, ":/");
  return `volume ${name} has files that were replaced in ${origin}: get them back with "skep volume cp ${name}:/ ${target}"`;
}
