import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Kept } from "../../../../gen/skep/Kept.ts";
import type { KeptVolume } from "../../../../gen/skep/KeptVolume.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import {
  type DataOwner,
  destinationMountOf,
  managedVolumesOf,
} from "../../../../model/managed/managed-volumes.ts";
import { mountPartnersOf } from "../../../../model/managed/shared-copies.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { mountsVolume } from "../../../../model/volumes/planned-mounts.ts";
import { taskOfSlot, volumeOfMount } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { emptyManagedState, hostnamesMax } from "./plan-managed.ts";

/**
 * Copies state that must outlive a service onto its volume records: its tasks' hostnames, and the managed volumes whose
 * data migrates into them. In such an entry, `heir` is the destination volume.
 */
export function planVolumeRecords(view: StoreView, service: Service | undefined): Volume[] {
  if (!service || service.pendingDelete) return [];
  // `kept` is that state as stored on the service. Partners are the services that share a mount with it.
  const [kept, partners] = [service.kept ?? emptyManagedState, mountPartnersOf(view, service.spec)];
  if (!service.kept && partners.length === 0) return [];
  const name = service.spec?.annotations?.name;
  const withDestinations = (owner: DataOwner, volumes: readonly KeptVolume[]) =>
    volumes.flatMap((managed) => withDestination(view, owner, managed) ?? []);
  const migrationsOf = (partner: DataOwner) =>
    withDestinations(partner, managedVolumesOf(view, partner, taskOfSlot(partner, 1)));
  const migrating = [...withDestinations(service, kept.volumes), ...partners.flatMap(migrationsOf)];
  return [...view.all("volume")].flatMap((volume) => {
    const before = volume.kept ?? emptyManagedState;
    const user = volume.users.find(
      (candidate) => candidate.isCurrent && candidate.service === name,
    );
    // A user with slot 0 stands for all replicas.
    const hostnames = kept.hostnames.filter(
      ({ slot }) => user && (user.slot === 0 || slot === `${name}.${user.slot}`),
    );
    const isDestination = ({ heir: destination }: KeptVolume) =>
      user !== undefined && destination?.name === volume.name;
    const migratingElsewhere = migrating
      .filter(({ heir: destination }) => destination?.name !== volume.name)
      .map((managed) => managed.name);
    // A replaced entry keeps its position. Otherwise two services that share a volume would reorder it forever.
    const volumes = lastOfEach(
      [...before.volumes, ...migrating.filter(isDestination)],
      (managed) => managed.name,
    );
    const slots = lastOfEach([...before.hostnames, ...hostnames], ({ slot }) => slot);
    const after: Kept = {
      superseded: [],
      volumes: volumes.filter((managed) => !migratingElsewhere.includes(managed.name)),
      hostnames: slots.slice(0, hostnamesMax),
    };
    return isDeepStrictEqual(before, after) ? [] : { ...volume, kept: after };
  });
}

// Records the volume that replaces a managed one, if the data may move there. It must belong to the stack: tasks keep
// using it after its mount is removed, so any deployer of the stack must be allowed to mount it.
function withDestination(
  view: StoreView,
  service: DataOwner,
  managed: KeptVolume,
): KeptVolume | undefined {
  const task = taskOfSlot({ id: service.id, spec: service.spec }, managed.slot);
  const mount = destinationMountOf(task, managed.name);
  if (mount === undefined) return undefined;
  const named = volumeOfMount(task, mount);
  const stack = stackOfSpec(service.spec);
  if (named?.labels[stackLabel] !== stack || isNeededByName(view, service, managed))
    return undefined;
  // Skip a volume that another service has used, since a rollback would return it to that service.
  const users = view.volumesNamed(named.name).flatMap((volume) => volume.users);
  if (users.some((user) => user.hasUsed && user.service !== service.spec?.annotations?.name))
    return undefined;
  const destination = { name: named.name, subpath: mount.volume?.subpath ?? "" };
  return { ...managed, labels: { [stackLabel]: stack }, heir: destination, isRetry: false };
}

// Whether a spec still needs the managed volume under its old name. An anonymous mount (`- /data`) is redirected to the
// destination only for the owning service.
function isNeededByName(view: StoreView, owner: DataOwner, { name }: KeptVolume): boolean {
  return [...view.all("service")]
    .filter(({ id }) => id !== owner.id)
    .some(({ id, spec, previousSpec }) =>
      [spec, previousSpec].some((version) => mountsVolume({ id, spec: version }, name)),
    );
}
