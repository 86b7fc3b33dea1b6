import { isDeepStrictEqual } from "node:util";
import type { Kept } from "../../gen/skep/Kept.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { isFeatureAvailable } from "../../model/features/availability.ts";
import { takerAt } from "../../model/kept/paths.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import { namedVolumesOf, taskOfSlot } from "../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../store/store-view.ts";
import { hostnamesMax, nothingKept } from "./plan-kept.ts";

/** Pure: the volumes that change so that they remember the hostnames of a service, and whose heirs they are. */
export function planRecords(view: StoreView, service: Service | undefined): Volume[] {
  if (!service?.kept || service.pendingDelete) return [];
  const { kept } = service;
  const name = service.spec?.annotations?.name;
  // An older manager would forget where the data has gone.
  const leaving = isFeatureAvailable(view, "kept-state")
    ? kept.volumes.flatMap((one) => withHeir(service, one) ?? [])
    : [];
  return [...view.all("volume")].flatMap((volume) => {
    const before = volume.kept ?? nothingKept;
    const user = volume.users.find((one) => one.isCurrent && one.service === name);
    const hostnames = kept.hostnames.filter(
      ({ slot }) => user && (user.slot === 0 || slot === `${name}.${user.slot}`),
    );
    const isHeir = ({ heir }: KeptVolume) => user !== undefined && heir?.name === volume.name;
    const others = leaving.filter((one) => !isHeir(one)).map((one) => one.name);
    const after: Kept = {
      volumes: lastOfEach([...before.volumes, ...leaving.filter(isHeir)], (one) => one.name).filter(
        (one) => !others.includes(one.name),
      ),
      hostnames: lastOfEach([...before.hostnames, ...hostnames], ({ slot }) => slot).slice(
        0,
        hostnamesMax,
      ),
    };
    return isDeepStrictEqual(before, after) ? [] : { ...volume, kept: after };
  });
}

// Tasks keep an heir when its mount is taken away, so it must be one for which a deployer needs no further right.
function withHeir(service: Service, kept: KeptVolume): KeptVolume | undefined {
  const task = taskOfSlot({ id: service.id, spec: service.spec }, kept.slot);
  const mount = takerAt(task.spec, kept.path);
  if (mount === undefined || !task.spec?.container) return undefined;
  const spec = { ...task.spec, container: { ...task.spec.container, mounts: [mount] } };
  const [named] = namedVolumesOf({ ...task, spec });
  const stack = stackOfSpec(service.spec);
  if (named?.labels[stackLabel] !== stack) return undefined;
  const heir = { name: named.name, subpath: mount.volume?.subpath ?? "" };
  return { ...kept, labels: { [stackLabel]: stack }, heir };
}

// An item keeps its place when it is replaced, so that two services with one volume do not take turns for ever.
function lastOfEach<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}
