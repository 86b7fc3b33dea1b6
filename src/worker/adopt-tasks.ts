import { join } from "node:path";
import type { Clock } from "../base/clock.ts";
import { errorMessage } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { DnsServer } from "../dns/server.ts";
import type { AssignmentsMessage } from "../gen/skep/AssignmentsMessage.ts";
import type { NodeDescription } from "../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { TaskStatus } from "../gen/skep/TaskStatus.ts";
import type { TaskStatusUpdateInput } from "../gen/skep/TaskStatusUpdate.ts";
import type { ImageStore } from "../image/image-store.ts";
import type { TaskLinks } from "../local-networks/task-links.ts";
import { containerIdOf } from "../model/task-name.ts";
import type { Overlay } from "../overlay/overlay.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import {
  type AssignmentSet,
  applyAssignments,
  emptyAssignmentSet,
} from "./agent/assignment-set.ts";
import { AssignmentStore } from "./agent/assignment-store.ts";
import { DispatcherClient, type SessionListener } from "./agent/dispatcher-client.ts";
import { ExecRunner } from "./agent/exec-runner.ts";
import { describeHeldPorts } from "./agent/held-ports.ts";
import { Prober } from "./agent/prober.ts";
import { Reporter } from "./agent/reporter.ts";
import { UsageMeter } from "./agent/usage-meter.ts";
import { watchLeader } from "./agent/watch-leader.ts";
import {
  AttachmentTasks,
  type RequestAttachment,
  type SwarmAttachments,
} from "./executor/attachment-tasks.ts";
import { ContainerTasks, type OnContainer } from "./executor/container-task.ts";
import { Controllers } from "./executor/controllers.ts";
import { Executor } from "./executor/executor.ts";
import type { HealthState } from "./executor/health-check.ts";
import { shutDownTasks } from "./executor/shut-down-tasks.ts";
import { TaskNetworking } from "./executor/task-networking.ts";
import { ImageSharing, type ImageSharingDeps } from "./images/image-sharing.ts";
import { LogPublisher } from "./log-publisher.ts";
import { createVolumeParts } from "./volume-parts.ts";
import { VolumeAgent } from "./volumes/orders/volume-agent.ts";
import { TaskVolumes } from "./volumes/task-volumes.ts";
import { VolumeSource } from "./volumes/transfer/volume-source.ts";
import type { Volumes } from "./volumes/volumes.ts";
import type { WorkerDeps } from "./worker-options.ts";

export interface AdoptionDeps extends Pick<WorkerDeps, "runtime" | "overlay" | "volumes"> {
  readonly networking: TaskNetworking;
  readonly executor: Pick<Executor, "assign">;
}

/** Takes over the tasks that the previous daemon has stored, and removes what is left of any others. */
export async function adoptTasks(set: AssignmentSet, statuses: ReadonlyMap<string, TaskStatus>, deps: AdoptionDeps): Promise<void> {
  const { runtime, overlay, networking, executor } = deps;
    networking.restore(set);
    const sandboxes = new Map(overlay.sandboxes().map(({ id, path }) => [id, path]));
    for (const task of set.task.values()) {
      const containerId = containerIdOf(task.id);
      const sandbox = sandboxes.get(containerId);
      const state = runtime.find(containerId)?.state;
      // A created container needs the resolver, too, because its start does not create one.
      if (sandbox !== undefined && (state === "running" || state === "created")) {
        await networking.adopt(task, containerId, sandbox);
      }
      executor.assign(task, statuses.get(task.id));
    }
    await removeUnknown(new Set([...set.task.keys()].map(containerIdOf)), deps);
  }

  // Removes the containers and sandboxes of tasks that were withdrawn just before the daemon died.
  async function removeUnknown(containerIds: ReadonlySet<string>, { runtime, overlay, volumes, networking }: AdoptionDeps): Promise<void> {
    for (const { id, labels } of runtime.list()) {
      if (containerIds.has(id) || labels["com.docker.swarm.task.id"] === undefined) continue;
      await volumes.abandon(id);
      await runtime.remove(id, { force: true });
      await volumes.release(id);
      await networking.detach(id);
    }
    for (const { id } of overlay.sandboxes()) {
      if (containerIds.has(id) || runtime.find(id) !== undefined) continue;
      await networking.detach(id);
    }
  }

