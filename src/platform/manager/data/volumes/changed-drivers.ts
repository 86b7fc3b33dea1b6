import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { type HeldCopy, hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import { hasOtherOptions } from "../../../../model/volumes/other-options.ts";
import { nameTestsOf, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: throws FAILED_PRECONDITION if a spec gives an existing volume another driver or other options, and its tasks
 * would then either keep the old ones or lose sight of their data. Nodes apply all other changes. A mount that is the
 * same as `before` always passes, so that its service can be updated.
 */
export function checkChangedDrivers(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  before: ServiceSpec | null,
): void {
  const [nameTestOf, mountsBefore] = [nameTestsOf(service), namedMountsOf(before)];
  for (const mount of namedMountsOf(service.spec)) {
    const earlier = mountsBefore.filter(({ source }) => source === mount.source);
    const wanted = storageOf(mount);
    if (earlier.some((old) => isSameStorage(old, mount))) continue;
    if (wanted.isPlain && earlier.length === 0) continue;
    const isNamed = nameTestOf(mount.source);
    for (const { node, copy } of reachableCopies(view, service.spec)) {
      const why = isNamed(copy.name) && changeBlocker(view, { node, copy }, mount, earlier[0]);
      if (!why) continue;
      throw failedPrecondition(
        `service ${service.spec?.annotations?.name}: the driver or options of volume ${copy.name} cannot be changed, because on node ${hostnameOf(node)} ${why}`,
      );
    }
  }
}

/**
 * Pure: what a service must store with a new spec, so that nodes apply the options which that spec sets or changes.
 * Options that an older version has stored stay without effect until then.
 */
export function appliedVolumesOf(
  spec: ServiceSpec | null,
  before: Service | undefined,
): Pick<Service, "appliedVolumes"> {
  const mountsBefore = namedMountsOf(before?.spec ?? null);
  const changed = namedMountsOf(spec)
    .filter((mount) => hasOtherOptions({}, mount.volume?.driverOptions ?? {}))
    .filter((mount) => !mountsBefore.some((old) => isSameStorage(old, mount)))
    .map(({ source }) => source);
  // Those that the new spec lacks are kept for a rollback.
  const retained = (before?.appliedVolumes?.sources ?? []).filter((source) =>
    [...mountsBefore, ...namedMountsOf(spec)].some((mount) => mount.source === source),
  );
  const sources = [...new Set([...retained, ...changed])];
  return sources.length === 0 ? {} : { appliedVolumes: { sources } };
}

/** Whether two mounts name the same volume, driver and options. */
export function isSameStorage(a: Mount, b: Mount): boolean {
  return a.source === b.source && isDeepStrictEqual(storageOf(a), storageOf(b));
}

/** All copies on the nodes that the spec's constraints allow. */
export function reachableCopies(view: StoreView, spec: ServiceSpec | null): HeldCopy[] {
  return [...view.all("node")]
    .filter((node) => allows(spec?.task, node))
    .flatMap((node) => inventoryOf(node)?.copies.map((copy) => ({ node, copy })) ?? []);
}

const rename = "give the new volume another name";

function changeBlocker(
  view: StoreView,
  { node, copy }: HeldCopy,
  mount: Mount,
  earlier: Mount | undefined,
): string | undefined {
  const wanted = storageOf(mount);
  if (copy.state === "COPY_ACTIVE" && !wanted.isPlain) {
    const remove = `\`skep volume rm --cluster ${copy.name}\``;
    if (!copy.isEmpty) {
      return `it has data that would be left behind: ${rename} and copy the data, or delete the data with ${remove} once no service mounts it`;
    }
    if (wanted.plugin !== undefined) return `it has the driver local: ${rename}, or run ${remove}`;
    const isInUse = view
      .tasksOfNode(node.id)
      .some((task) => mayStillRun(task) && volumeNamed(task, copy.name));
    return isInUse || copy.containers.length > 0
      ? `it is in use, and may get data at any time: ${rename}, or first scale its services to 0 and remove its containers`
      : undefined;
  }
  if (copy.state !== "COPY_EXTERNAL" || earlier === undefined) return undefined;
  // A mount without a definition takes the volume as it is. Only a stack defines one that has no options.
  if (wanted.isPlain && mount.volume?.labels[stackLabel] === undefined) return undefined;
  const had = storageOf(earlier);
  if (had.plugin !== undefined || (wanted.plugin !== undefined && !had.isPlain)) {
    return `it exists already, and a plugin takes a volume and its options only at the creation: ${rename}`;
  }
  return wanted.isPlain
    ? `its data is on ${had.options["device"]}, and would be left behind: ${rename}, or declare it as external to keep it as it is`
    : undefined;
}

export function namedMountsOf(spec: ServiceSpec | null): Mount[] {
  const mounts = spec?.task?.container?.mounts ?? [];
  return mounts.filter(({ type, source }) => type === "VOLUME" && source !== "");
}

export function storageOf({ volume }: Mount) {
  const driver = (volume?.driver ?? "").replace(/:latest$/, "");
  const plugin = driver === "" || driver === "local" ? undefined : driver;
  const options = { ...volume?.driverOptions };
  return { plugin, options, isPlain: plugin === undefined && Object.keys(options).length === 0 };
}
