import { hasNoNetwork } from "../../api/syntax/compose-labels.ts";
import type { TaskReasonInfo } from "../../api/syntax/reasons/kinds.ts";
import { must } from "../../base/assert.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { Image } from "../../image/image.ts";
import type { ImageStore } from "../../image/image-store.ts";
import { usesHostNetwork } from "../../model/networks/host-network.ts";
import { taskHostname } from "../../model/networks/task-hostname.ts";
import { containerIdOf } from "../../model/task-name.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import { readHostNames } from "./name-files.ts";
import { planContainer, taskMounts } from "./plan-container.ts";
import { blameReplacedFile } from "./replaced-files.ts";
import type { TaskNetworking } from "./task-networking.ts";
import type { TaskStorage } from "./task-storage.ts";

export interface CreationDeps {
  readonly nodeId: string;
  readonly describe: () => NodeDescription;
  readonly images: ImageStore;
  readonly taskImages: TaskImageSource;
  readonly runtime: ContainerRuntime;
  readonly networking: TaskNetworking;
  readonly storage: TaskStorage;
  readonly assignments: () => AssignmentSet;
  /** Called with the reason why a task is waiting, and with "" when the wait is over. */
  readonly onWait?: (taskId: string, note: string, reason?: TaskReasonInfo) => void;
}

export interface TaskImageSource {
  obtain(reference: string, registryAuth: string, signal: AbortSignal): Promise<Image>;
}

/** Takes an image from this node, or else from its registry. */
export function registryImages(images: ImageStore): TaskImageSource {
  return {
    obtain: async (reference, auth, signal) =>
      images.find(reference) ??
      (await images.pull(reference, { auth: auth || undefined, signal, isForTask: true })),
  };
}

/** Gets a task's image, networks and mounts, and creates its container. The image is held until `ended` aborts. */
export async function createTaskContainer(
  task: Task,
  { signal, ended, undo }: { signal: AbortSignal; ended: AbortSignal; undo: () => Promise<void> },
  deps: CreationDeps,
): Promise<void> {
  const { images, runtime, networking, storage } = deps;
  const id = containerIdOf(task.id);
  const container = must(task.spec?.container, "container of a task");
  // Pin this one image until the runtime knows the container. Holding the lease that long would block all image
  // removals.
  const image = await images.lease(async () => {
    const obtained = await deps.taskImages.obtain(container.image, container.registryAuth, signal);
    images.hold(obtained.id, ended);
    return obtained;
  });
  const node = deps.describe();
  const hostname = taskHostname(task, { id: deps.nodeId, description: node });
  const networkNamespacePath =
    usesHostNetwork(task.spec) || hasNoNetwork(container.labels)
      ? undefined
      : await networking.attach(task, id, hostname, signal);
  const assignments = deps.assignments();
  const layerPaths = images.layerPaths(image);
  const request = {
    containerId: id,
    layerPaths,
    mounts: taskMounts(task, deps.nodeId, node),
    imageVolumes: image.config.volumes,
    waiter: { signal, onWait: (reason: string) => deps.onWait?.(task.id, reason) },
  };
  try {
    const mounts = await storage.prepare(
      request,
      task,
      container.user || image.config.user,
      signal,
    );
    const spec = planContainer({
      task,
      nodeId: deps.nodeId,
      node,
      image: image.config,
      layerPaths,
      networkNamespacePath,
      mounts,
      secrets: assignments.secret,
      configs: assignments.config,
      isComplete: assignments.isComplete,
      host: readHostNames(task, () => networking.gateway, networking.gatewayIps),
    });
    signal.throwIfAborted();
    await runtime
      .create({ ...spec, imageId: image.id })
      .catch((error: unknown) => blameReplacedFile(error, storage.areOutdated?.(task, mounts)));
  } catch (error) {
    await undo();
    throw error;
  }
}
