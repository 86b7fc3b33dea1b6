import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeUser } from "../../../../gen/skep/VolumeUser.ts";
import { isDatabase } from "../../../../model/database.ts";
import { isFencedByHandover } from "../../../../model/handover/fencing.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { mountsVolume } from "../../../../model/volumes/planned-mounts.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import {
  dataVolumesOf,
  ownLabelsOf,
  trackedVolumesOf,
  volumeOfUser,
} from "../../../../model/volumes/tracking.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { originalOf } from "./empty-duplicate.ts";
import { type Need, needsOf } from "./needs.ts";
import { volumeOnNode, volumeToJoin, volumeToWaitFor } from "./volume-choice.ts";
import { isPlaced } from "./volume-tasks.ts";

// A volume's users are the services that mount it, and its home is its one valid copy. A foreign user belongs to a
// stack other than the volume's owner. A duplicate is a separate volume of the same name, for a service that has its
// data on another node already. A user `hasUsed` the volume once one of its tasks has used the home.

/** The maximum number of former users in a record. The oldest is dropped first. */
const formerUsersMax = 16;

/**
 * The volume records to create or update, so that their lists of users match the service's present spec and
 * tasks.
 */
export function planUsers(view: StoreView, serviceName: string): Volume[] {
  const found = view.byName("service", serviceName);
  const service = found?.pendingDelete ? undefined : found;
  const needs = service === undefined ? new Map<string, Need>() : needsOf(view, service);
  const changed = new Map<string, Volume>();
  // A volume is split if each replica uses its node's own copy.
  const split = service === undefined ? [] : splitVolumesOf(view, service, needs);
  for (const volume of split) {
    const user = { service: serviceName, slot: 0, isCurrent: false, hasUsed: true, isSplit: true };
    changed.set(volume.id, withUser(volume, user));
  }
  // The volumes that the service no longer needs.
  for (const volume of view.volumesUsedBy(serviceName)) {
    const user = volume.users.find((candidate) => candidate.service === serviceName);
    if (user === undefined || needs.has(volume.name) || changed.has(volume.id)) continue;
    changed.set(volume.id, withFormerUser(view, volume, user, service));
  }
  for (const [name, need] of needs) {
    if (service === undefined) break;
    const before = volumeOfUser(view, serviceName, name);
    // The one node on which the service's tasks run; "" if there is none, or several.
    const [runningOn = ""] = need.nodeIds.size === 1 ? need.nodeIds : [];
    // Set if the service has an empty duplicate of a volume, and can now switch to the original.
    const original = before && originalOf(view, service, before);
    if (before !== undefined && original !== undefined) {
      changed.set(before.id, { ...before, users: [], home: null, hadHome: false });
      // `hasUsed` makes the reconciler stop the tasks that still run with the empty duplicate.
      const user = { service: serviceName, slot: need.slot, isCurrent: true, hasUsed: true };
      changed.set(original.id, withUser(original, user));
      continue;
    }
    const volume = volumeFor(view, service, name, runningOn);
    if (before !== undefined && before.id !== volume.id) {
      changed.set(before.id, withoutUser(before, serviceName));
    }
    changed.set(volume.id, withCurrentUser(view, volume, service, need.slot, runningOn));
  }
  return [...changed.values()].filter((volume) => isChanged(view, volume));
}

/**
 * Whether the volume differs from the stored one, ignoring the markers that protobuf decoding adds for optional fields.
 */
export function isChanged(view: StoreView, volume: Volume): boolean {
  const stored = view.get("volume", volume.id);
  if (stored === undefined) return true;
  if (isDeepStrictEqual(volume, stored)) return false;
  return !isDeepStrictEqual(completeObject("volume", volume), completeObject("volume", stored));
}

/**
 * Resolves a volume name for a service. The returned record may not be stored yet. A service keeps a volume that it has
 * already used. Otherwise it shares an existing volume, even if it must wait for it. It gets a duplicate, with the id
 * NAME@SERVICE, only for data that exists already.
 */
export function volumeFor(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  name: string,
  runningOn = "",
): Volume {
  const serviceName = nameOf(service);
  const current = volumeOfUser(view, serviceName, name);
  if (current !== undefined && hasUsed(current, serviceName)) return current;
  const volumes = sortedVolumesNamed(view, name);
  const shared =
    runningOn === ""
      ? (volumeToJoin(view, service, volumes, current) ??
        volumeToWaitFor(view, service, volumes, current))
      : volumeOnNode(volumes, runningOn);
  if (shared !== undefined) return shared;
  const id = volumes.some((volume) => volume.id === name) ? `${name}@${serviceName}` : name;
  const ownLabels = ownLabelsOf(view, name);
  // A service without replicas has no task that shows where its data is.
  const wasDormant = desiredReplicas(service) === 0;
  return (
    view.get("volume", id) ??
    completeObject("volume", { id, name, ownLabels, labels: ownLabels, wasDormant })
  );
}

/** The volume that a service would wait for without end, because it and the other users have no node in common. */
export function volumeOutOfReach(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  name: string,
): Volume | undefined {
  const current = volumeOfUser(view, nameOf(service), name);
  if (current !== undefined && hasUsed(current, nameOf(service))) return undefined;
  // A stack's services are written in quick succession, so the earlier ones may not be recorded as users yet.
  const records = new Map(sortedVolumesNamed(view, name).map((volume) => [volume.id, volume]));
  for (const other of view.all("service")) {
    if (other.id === service.id || other.pendingDelete || !mountsVolume(other, name)) continue;
    if (!needsOf(view, other).has(name)) continue;
    const found = volumeFor(view, other, name);
    const volume = records.get(found.id) ?? found;
    const user = { service: nameOf(other), slot: 0, hasUsed: hasUsed(volume, nameOf(other)) };
    records.set(volume.id, withUser(volume, { ...user, isCurrent: true }));
  }
  const volumes = [...records.values()];
  return volumeToJoin(view, service, volumes, current)
    ? undefined
    : volumeToWaitFor(view, service, volumes, current);
}

function hasUsed({ users }: Volume, serviceName: string): boolean {
  return users.some((user) => user.service === serviceName && user.hasUsed);
}

function sortedVolumesNamed(view: StoreView, name: string): Volume[] {
  return view.volumesNamed(name).toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

// The split volumes of a service: each replica uses its node's own copy. The home stays recorded, because the
// service returns to it when it is scaled down.
function splitVolumesOf(
  view: StoreView,
  service: Service,
  needs: ReadonlyMap<string, Need>,
): Volume[] {
  if (isFencedByHandover(service)) return [];
  return dataVolumesOf(view, service, taskOfSlot(service, 1))
    .filter(({ name }) => !needs.has(name))
    .map(({ name }) => volumeFor(view, service, name))
    .filter(({ home }) => home !== null);
}

// If the volume has no home yet, the node of a running task becomes it. This is how homes are found after an upgrade.
function withCurrentUser(
  view: StoreView,
  volume: Volume,
  service: Service,
  slot: number,
  runningOn: string,
): Volume {
  const name = nameOf(service);
  const node = volume.transfer === null ? view.get("node", runningOn) : undefined;
  const home =
    volume.home ??
    (node ? { nodeId: node.id, copyId: "", hostname: hostnameOf(node), isNew: false } : null);
  const before = volume.users.find((user) => user.service === name);
  const hasUsed = before?.hasUsed === true || home?.nodeId === runningOn;
  const role = roleFields({
    isReadOnly: volumeNamed(taskOfSlot(service, slot || 1), volume.name)?.isWritable === false,
    isDatabase: isDatabase(service.spec),
  });
  return withUser({ ...volume, home }, { service: name, slot, isCurrent: true, hasUsed, ...role });
}

// False is stored as an absent field, so that most records of older versions need no rewrite.
function roleFields(role: Pick<VolumeUser, "isReadOnly" | "isDatabase">) {
  return {
    ...(role.isReadOnly && { isReadOnly: true }),
    ...(role.isDatabase && { isDatabase: true }),
  };
}

function withUser(volume: Volume, user: VolumeUser): Volume {
  const before = volume.users.find(({ service }) => service === user.service);
  if (before !== undefined) {
    return { ...volume, users: volume.users.map((other) => (other === before ? user : other)) };
  }
  const former = volume.users.filter(({ isCurrent, isSplit }) => !isCurrent && !isSplit);
  const forgotten = former.slice(0, -formerUsersMax);
  return {
    ...volume,
    users: [...volume.users.filter((other) => !forgotten.includes(other)), user],
  };
}

// Marks the service as a former user, so that it finds the data again later. The exception is a service that now mounts
// the volume as a cache on other nodes. The home no longer has its newest data, so it is dropped from the users.
function withFormerUser(
  view: StoreView,
  volume: Volume,
  { service: name, slot, hasUsed, ...role }: VolumeUser,
  service: Service | undefined,
): Volume {
  if (service !== undefined && usesOtherCopies(view, service, slot, volume)) {
    const rest = withoutUser(volume, name);
    const isForgotten = rest.users.length === 0 && rest.transfer === null;
    return isForgotten ? { ...rest, home: null, hadHome: false } : rest;
  }
  return withUser(volume, { service: name, slot, hasUsed, isCurrent: false, ...roleFields(role) });
}

function usesOtherCopies(view: StoreView, service: Service, slot: number, volume: Volume): boolean {
  const next = taskOfSlot(service, slot || 1);
  if (!volumeNamed(next, volume.name) || isFencedByHandover(service)) return false;
  const isTracked = trackedVolumesOf(view, service, next).some(({ name }) => name === volume.name);
  return !isTracked && !staysOn(view.tasksOfService(service.id), volume.home?.nodeId);
}

// Whether a slot has had a task on the node, and has no live one elsewhere.
function staysOn(tasks: readonly Task[], nodeId: string | undefined): boolean {
  const away = tasks.filter((task) => isPlaced(task) && task.nodeId !== nodeId);
  const elsewhere = new Set(away.map(({ slot }) => slot));
  return tasks.some((task) => task.nodeId === nodeId && !elsewhere.has(task.slot));
}

function withoutUser(volume: Volume, service: string): Volume {
  return { ...volume, users: volume.users.filter((user) => user.service !== service) };
}
