import { noteOnPath } from "../../api/syntax/volume-note.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { hasStorageMounts, writerOf } from "../../model/handover/storages.ts";
import type { SlotWriter } from "../../model/host-paths/host-mounts.ts";
import { hostMountsOf, localDataOf } from "../../model/host-paths/host-mounts.ts";
import { storageKeyOn } from "../../model/host-paths/locations.ts";
import { pathKindOn } from "../../model/host-paths/path-answers.ts";
import { excludes, pathLimitOf } from "../../model/host-paths/path-limit.ts";
import { followedMountsOf, followsPaths } from "../../model/host-paths/pinning.ts";
import { allows } from "../../model/volumes/allowed-nodes.ts";
import { hostnameOf, isDown } from "../../model/volumes/copies.ts";
import { mustSpreadReplicas } from "../../model/volumes/sharing.ts";
import { whereIs } from "../../model/volumes/volume-notes.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";
import type { Pin } from "../filters/pin.ts";
import { takesTasks } from "../filters/ready.ts";
import { type Anchor, anchorOf, lastPlaced } from "./anchor.ts";

/** What a task's volumes and bind mounts together say about its node. */
export type DataAnchor =
  | Anchor
  | { readonly kind: "path"; readonly pin: Pin; readonly note: string }
  /** Like "free", but not on the nodes that lack a path. */
  | {
      readonly kind: "some";
      readonly preferred: string;
      readonly excluded: readonly string[];
      readonly note: string;
      readonly remedy?: string;
    };

/** Pure: where the volumes and bind mounts of a task let it run now. */
export function dataAnchorOf(view: VolumeView, task: Task): DataAnchor {
  const anchor = anchorOf(view, task);
  const service = hasStorageMounts(task.spec) ? view.get("service", task.serviceId) : undefined;
  if (anchor.kind === "wait" || service === undefined) return anchor;
  const limit = pathLimitOf(view, task);
  const { nodes, note } = limit;
  if (nodes === undefined && followedMountsOf(view, service, task).length === 0) return anchor;
  if (nodes?.length === 0) return { kind: "wait", explanation: note, heldBy: "host-path" };
  if (anchor.kind === "home") {
    if (!excludes(limit, anchor.pin.nodeId)) return anchor;
    const blocker = anchor.volume.obstacle || "they are being brought together";
    return { kind: "wait", explanation: `${whereIs(anchor.volume)}, but ${note}: ${blocker}` };
  }
  const lastTask = lastPlaced(view, task);
  const pinTo = ({ id }: Node) => ({
    nodeId: id,
    waivesAvailability: id === lastTask?.nodeId,
    waivesConstraints: false,
  });
  if (nodes?.length === 1 && nodes[0]) return { kind: "path", pin: pinTo(nodes[0]), note };
  const all = [...view.all("node")];
  const usable = nodes ?? all.filter((node) => allows(task.spec, node));
  // A failback returns to the files that the slot had before.
  const last =
    task.origin?.phase === "ORIGIN_FAILBACK"
      ? undefined
      : usable.find(({ id }) => id === lastTask?.nodeId);
  const written = last && lastTask ? writtenOn(last, lastTask, task) : undefined;
  const mayStay = !isDown(last) && last?.spec?.availability !== "DRAIN";
  if (last && written && mayStay && !mustSpreadReplicas(service)) {
    const where = `${noteOnPath(written)} has its data on node ${hostnameOf(last)}`;
    return { kind: "path", pin: pinTo(last), note: where };
  }
  const own = written ? last : usable.find(({ id }) => id === anchor.preferred);
  const preferred =
    (own && takesTasks(own) ? own : nodeOfOtherWriters(view, task, usable))?.id ?? "";
  if (nodes === undefined) return { kind: "free", preferred };
  const excluded = all.flatMap(({ id }) => (excludes(limit, id) ? id : []));
  return { kind: "some", preferred, note, excluded };
}

// A path to which both tasks write, and which lies on the node's own disk for all that is known.
function writtenOn(node: Node, last: Task, task: Task): string | undefined {
  const written = (writer: Task) =>
    hostMountsOf(writer, [node]).flatMap(({ path, isWritable }) => (isWritable ? path : []));
  const unknown = last.status?.runningAt ? "PATH_LOCAL" : "PATH_MISSING";
  return written(task).find(
    (path) => written(last).includes(path) && (pathKindOn(node, path) ?? unknown) === "PATH_LOCAL",
  );
}

// Where the task sees what others write to its paths: beside a writer, or else on the node that all of them choose.
function nodeOfOtherWriters(
  view: VolumeView,
  task: Task,
  usable: readonly Node[],
): Node | undefined {
  const paths = hostMountsOf(task, usable).map(({ path }) => path);
  const writes = (writer: SlotWriter, node: Node) =>
    localDataOf(writer, node).some((written) =>
      paths.some((path) => storageKeyOn(node, path) === storageKeyOn(node, written)),
    );
  const planned = [...view.all("service")]
    .filter((service) => hasStorageMounts(service.spec?.task) && followsPaths(view, service))
    .map(({ spec }) => ({ ...writerOf(spec), slot: 0 }));
  const nodes = usable.filter(
    (node) => takesTasks(node) && planned.some((writer) => writes(writer, node)),
  );
  const versionOf = (node: Node) =>
    view
      .tasksOfNode(node.id)
      .filter((writer) => writes(writer, node))
      .reduce((most, { meta }) => Math.max(most, meta?.version?.index ?? 0), 0);
  const ranked = nodes.map((node) => ({ node, version: versionOf(node) }));
  return ranked.sort((a, b) => b.version - a.version || (a.node.id < b.node.id ? -1 : 1))[0]?.node;
}
