import { ClusterError, failedPrecondition } from "../../../base/errors.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import type { VolumeFilesRequest } from "../../../gen/skep/VolumeFilesRequest.ts";
import { resolve } from "../../../manager/common/resolve.ts";
import { hostnameOf, inventoryOf, isDown } from "../../../model/volumes/copies.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { listVolumes } from "../../storage/manager/volumes/list-volumes.ts";
import { chooseCopy, copiesOfRef } from "../../storage/manager/volumes/remove-volumes.ts";
import { checkCanExec, isWriteAction } from "../model/task-exec.ts";

/** Resolves which node runs a command, and the command to send to it. Throws if no node can run it. */
export function resolveExecTarget(
  view: StoreView,
  command: ExecCommand,
): { readonly nodeId: string; readonly command: ExecCommand } {
  if (command.volumeFiles) {
    const resolveCopy = command.volumeFiles.chosenCopy ? resolveChosenCopy : resolveVolumeCopy;
    const volumeFiles = resolveCopy(view, command.volumeFiles);
    return { nodeId: volumeFiles.node, command: { ...command, volumeFiles } };
  }
  if (command.build) return { nodeId: resolve(view, "node", command.build.nodeId).id, command };
  const task = resolve(view, "task", command.taskId);
  if (!command.oneOff) checkCanExec(task);
  return { nodeId: task.nodeId, command };
}

/** Like `resolveVolumeCopy`, for the copy that the user has named. The state of the volume does not matter. */
function resolveChosenCopy(view: StoreView, request: VolumeFilesRequest): VolumeFilesRequest {
  const { volume: ref, chosenCopy = "", action } = request;
  const { node, copy } = chooseCopy(ref, copiesOfRef(view, ref).copies, chosenCopy);
  const subject = `copy ${chosenCopy} of volume ${ref}`;
  if (isWriteAction(action)) throw failedPrecondition(`${subject} can only be read`);
  if (isDown(node))
    throw failedPrecondition(`${subject} is on node ${hostnameOf(node)}, which is down`);
  return { ...request, volume: copy.name, node: node.id, copyId: copy.id };
}

/** Completes a request for a volume's files with the node that has the volume, and the id of its copy there. */
function resolveVolumeCopy(view: StoreView, request: VolumeFilesRequest): VolumeFilesRequest {
  const subject = `volume ${request.volume}`;
  const refusal = (why: string) => failedPrecondition(`${subject} ${why}`);
  const requestedNodeId = request.node && resolve(view, "node", request.node).id;
  const all = listVolumes(view, request.volume);
  if (all.length === 0) throw new ClusterError("NOT_FOUND", `${subject} not found`);
  const hosts = all.map(({ hostname }) => hostname).join(", ");
  // A volume that has no node yet matches any requested node, and is rejected below.
  const [volume, ...others] = all.filter(
    ({ nodeId }) => !requestedNodeId || !nodeId || nodeId === requestedNodeId,
  );
  if (volume === undefined) throw refusal(`is on ${hosts}, not on ${request.node}`);
  if (others.length > 0) throw refusal(`exists on each of ${hosts}; choose one with --node`);
  const { name, state, note } = volume;
  const noFolderText = "has no folder yet; it gets one when its first task starts";
  if (state === "new") throw refusal(noFolderText);
  const isReadDuringMove = state === "moving" && !isWriteAction(request.action);
  const isAccessible = state === "ready" || state === "blocked" || isReadDuringMove;
  if (!isAccessible) throw refusal(`is not ready, but ${state}: ${note}`);
  const node = resolve(view, "node", volume.nodeId);
  const copy = inventoryOf(node)?.copies.find(
    (candidate) =>
      candidate.name === name &&
      (candidate.state === "COPY_ACTIVE" || candidate.state === "COPY_EXTERNAL"),
  );
  if (copy === undefined) throw refusal(noFolderText);
  return { ...request, volume: name, node: node.id, copyId: copy.id };
}
