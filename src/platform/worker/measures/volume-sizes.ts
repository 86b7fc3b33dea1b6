import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { VolumeSize } from "../../../gen/skep/VolumeSize.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import type { Copy } from "../../../worker/volumes/copies/copy.ts";
import type { VolumeUser } from "../../../worker/volumes/volume-users.ts";

/** A report has room for so much, within the 64 KiB that the leader accepts. The smallest volumes are left out. */
const reportBytesMax = 48_000;
const servicesMax = 10;

/** The services' tasks on this node, by the names of the volumes of their containers. */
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
 * Whether this anonymous volume of the task is known to be a plain folder. One with a device may never answer, and the
 * options of one that the task mounts by its name are not in the spec.
 */
export function isPlainFolder(name: string, { spec }: Task): boolean {
  return (spec?.container?.mounts ?? []).every(({ source, volume }) =>
    source !== ""
      ? source !== name
      : ["", "local"].includes(volume?.driver ?? "") && !volume?.driverOptions["device"],
  );
}

/**
 * Pure: the sizes to report, the largest first. The names of anonymous volumes change with each task, so those of a
 * service count as one. `bytesOf` takes the id of a copy or the name of an anonymous volume.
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
    add(name, id, [...services].slice(0, servicesMax), labels[stackLabel]?.slice(0, 255));
  }
  for (const id of anonymous) {
    const { name = "", labels } = tasksOf.get(id)?.[0]?.serviceAnnotations ?? {};
    add(`${name}:anonymous`, id, [name], labels?.[stackLabel]?.slice(0, 255));
  }
  let room = reportBytesMax;
  return [...sizes.values()]
    .sort((a, b) => b.bytes - a.bytes)
    .filter(({ name, stack, services }) => {
      room -= 20 + Buffer.byteLength([name, stack, ...services].join("   "));
      return room >= 0;
    });
}
