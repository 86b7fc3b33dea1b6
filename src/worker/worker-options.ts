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

export interface WorkerOptions {
  readonly nodeId: string;
  /** The folder in which the worker stores its state. */
  readonly stateDir: string;
}

export interface WorkerDeps extends Pick<ImageSharingDeps, "identity" | "addresses"> {
  readonly channels: ChannelPool;
  /** The addresses of the managers, beginning with the most likely leader. */
  readonly managers: () => readonly string[];
  readonly describe: () => NodeDescription;
  /** Called with the node object, managers and root certificates that the leader sends. */
  readonly onSession: (message: SessionMessage) => void;
  /** Called when `assigned` has changed. */
  readonly onAssignments: () => void;
  /** Called when a manager refuses this node, for example because it was removed from the cluster. */
  readonly onRefused: (reason: string) => void;
  readonly images: ImageStore;
  readonly runtime: ContainerRuntime;
  readonly overlay: Overlay;
  readonly dns: DnsServer;
  readonly volumes: Volumes;
  readonly swarmAttachments: SwarmAttachments;
  readonly taskLinks: TaskLinks;
  readonly onContainer: OnContainer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

