import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { VolumeSize } from "../../../../gen/skep/VolumeSize.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import type { VolumeUser } from "../../../../worker/volumes/volume-users.ts";

/** Keeps a report within the 64 KiB that the leader accepts. The smallest volumes are dropped first. */
const reportBytesMax = 48_000;
const servicesMax = 10;
const stackLengthMax = 255;

/** Groups this node's service tasks by the names of the volumes that they mount. */
export function tasksByVolume(
  tasks: readonly Task[],
  users: readonly VolumeUser[],
): Map<string, Task[]> {
  const found = new Map<string, Task[]>();
  const active = users.filter(({ isActive, volumes }) => isActive && volumes.length > 0);
  if (active.length === 0) return found;
  const volumesOf = new Map(active.map(({ containerId, volumes }) => [containerId, volumes]));
  for (const task of tasks.filter(({ serviceId }) => serviceId !== "")) {
    for (const name of volumesOf.get(containerIdOf(task.id)) ?? [])
      found.set(name, [...(found.get(name) ?? []), task]);
  }
  return found;
}

/**
 * Whether this anonymous volume of the task is known to be a plain folder, and so safe to measure. A volume backed by a
 * device could hang. If the task mounts it by name, its options are not in the spec, so it is assumed unsafe.
 */
export function isPlainFolder(name: string, { spec }: Task): boolean {
  return (spec?.container?.mounts ?? []).every(({ source, volume }) => {
    const isAnonymous = source === "";
    if (!isAnonymous) return source !== name;
    const hasLocalDriver = ["", "local"].includes(volume?.driver ?? "");
    return hasLocalDriver && !volume?.driverOptions["device"];
  });
}

/**
 * The volume sizes to report, largest first. Anonymous volumes get new names with each task, so they are summed per
 * service. `bytesOf` takes the id of a volume copy or the name of an anonymous volume.
 */
export function volumeSizes(
  copies: readonly Pick<Copy, "id" | "name" | "state" | "labels">[],
  anonymous: readonly string[],
  tasksOf: ReadonlyMap<string, readonly Task[]>,
  bytesOf: (id: string) => number | undefined,
): VolumeSize[] {
  const sizes = new Map<string, VolumeSize>();
  const add = (name: string, id: string, services: string[], stack = ""): void => {
    const bytes = bytesOf(id);
    if (bytes !== undefined)
      sizes.set(name, { name, bytes: bytes + (sizes.get(name)?.bytes ?? 0), stack, services });
  };
  for (const { id, name, labels } of copies.filter(({ state }) => state === "COPY_ACTIVE")) {
    const services = new Set(tasksOf.get(name)?.map((task) => task.serviceAnnotations?.name ?? ""));
    add(
      name,
      id,
      [...services].slice(0, servicesMax),
      labels[stackLabel]?.slice(0, stackLengthMax),
    );
  }
  for (const id of anonymous) {
    const { name = "", labels } = tasksOf.get(id)?.[0]?.serviceAnnotations ?? {};
    add(`${name}:anonymous`, id, [name], labels?.[stackLabel]?.slice(0, stackLengthMax));
  }
  let remainingBytes = reportBytesMax;
  return [...sizes.values()]
    .sort((a, b) => b.bytes - a.bytes)
    .filter(({ name, stack, services }) => {
      // An estimate of the entry's encoded size.
      remainingBytes -= 20 + Buffer.byteLength([name, stack, ...services].join("   "));
      return remainingBytes >= 0;
    });
}
