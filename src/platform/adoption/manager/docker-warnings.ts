import { posix } from "node:path";
import type { Node } from "../../../gen/skep/Node.ts";
import { volumePolicyOf } from "../../../model/mounts/volume-policy.ts";
import { desiredReplicas } from "../../../model/service-mode.ts";
import { constraintsAllow } from "../../../model/volumes/allowed-nodes.ts";
import { copiesOf } from "../../../model/volumes/copies.ts";
import type { VolumeService } from "../../../model/volumes/sharing.ts";
import { namedVolumesOf, taskOfSlot } from "../../../model/volumes/task-volumes.ts";
import { nodeListText, unfinishedNote } from "../../../model/volumes/volume-notes.ts";

/** For volumes with per-slot names, only this many slots are checked. */
const slotsMax = 10;

/** Warns if the service waits for an unfinished copy of Docker's data, or mounts Docker's socket instead of Skep's. */
export function dockerWarnings(nodes: readonly Node[], service: VolumeService): string[] {
  const unfinished = volumeNamesOf(service).flatMap((name) => {
    const found = currentCopiesOf(nodes, name).find(({ copy }) => copy.unfinishedAdoption);
    return found ? unfinishedNote(name, found) : [];
  });
  return [...unfinished, ...mountedSockets(nodes, service)];
}

/** The service's volumes that have data in Docker on `hosts`, and none in Skep. */
export function volumesLeftInDocker(
  nodes: readonly Node[],
  service: VolumeService,
): { readonly name: string; readonly hosts: Node[] }[] {
  if (!nodes.some(({ description }) => description?.docker?.volumes.length)) return [];
  return volumeNamesOf(service).flatMap((name) => {
    const hosts = nodes.filter(({ description }) => description?.docker?.volumes.includes(name));
    const hasData = currentCopiesOf(nodes, name).some(({ copy }) => !copy.isEmpty);
    return hosts.length === 0 || hasData ? [] : { name, hosts };
  });
}

function volumeNamesOf(service: VolumeService): string[] {
  const slots = Math.max(1, Math.min(slotsMax, desiredReplicas(service)));
  const names = Array.from({ length: slots }, (_, at) => taskOfSlot(service, at + 1))
    .flatMap(namedVolumesOf)
    .filter(({ labels }) => volumePolicyOf(labels) !== "cache")
    .map(({ name }) => name);
  return [...new Set(names)];
}

function currentCopiesOf(nodes: readonly Node[], name: string) {
  return copiesOf(nodes, name).filter(({ copy }) => copy.state !== "COPY_ASIDE");
}

function mountedSockets(nodes: readonly Node[], { spec }: VolumeService): string[] {
  return (spec?.task?.container?.mounts ?? []).flatMap(({ type, source }) => {
    if (type !== "BIND") return [];
    const hosts = nodes
      .filter(({ description }) =>
        description?.docker?.socketPaths.includes(posix.normalize(source)),
      )
      .filter((node) => constraintsAllow(spec?.task ?? null, node));
    if (hosts.length === 0) return [];
    return `service ${spec?.annotations?.name} mounts ${source}, which on ${nodeListText(hosts)} leads to Docker and not to Skep: mount /var/run/skep.sock there instead`;
  });
}
