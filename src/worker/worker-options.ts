import type { Clock } from "../base/clock.ts";
import type { Proxies } from "../base/http/choose-proxy.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { DnsServer } from "../dns/server.ts";
import type { DiskOrder } from "../gen/skep/DiskOrder.ts";
import type { DiskReport } from "../gen/skep/DiskReport.ts";
import type { HostFindings } from "../gen/skep/HostFindings.ts";
import type { NodeDescription } from "../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { ImageStore } from "../image/image-store.ts";
import type { TaskLinks } from "../local-networks/task-links.ts";
import type { Overlay } from "../overlay/overlay.ts";
import type { DockerPlace } from "../platform/worker/adoption/docker-watch.ts";
import type { ImageSharingDeps } from "../platform/worker/images/image-sharing.ts";
import type { ProxyHost } from "../platform/worker/proxy/proxy-deps.ts";
import type { ExecRunnerDeps } from "../platform/worker/relay/exec-runner.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import type { Refusal } from "./agent/refusal.ts";
import type { SwarmAttachments } from "./executor/attachment-tasks.ts";
import type { OnContainer } from "./executor/container-events.ts";
import type { DiskHealth } from "./pressure/disk-health.ts";
import type { PressureWatch } from "./pressure/pressure-watch.ts";
import type { Volumes } from "./volumes/volumes.ts";

export interface WorkerOptions {
  readonly nodeId: string;
  /** The folder in which the worker stores its state. */
  readonly stateDir: string;
}

export interface WorkerDeps extends Pick<ImageSharingDeps, "identity" | "addresses"> {
  readonly channels: ChannelPool;
  /** For the repository of backups. */
  readonly proxies?: Proxies | undefined;
  /** The addresses of the managers, beginning with the most likely leader. */
  readonly managers: () => readonly string[];
  readonly describe: () => NodeDescription;
  /** Called with the node object, managers and root certificates that the leader sends. */
  readonly onSession: (message: SessionMessage) => void;
  /** Called when `assigned` has changed. */
  readonly onAssignments: () => void;
  readonly carryOutDiskOrder: (order: DiskOrder) => Promise<DiskReport>;
  readonly hostFindings: () => Promise<HostFindings>;
  /** Called when a manager refuses this node, for example because it was removed from the cluster. */
  readonly onRefused: (refusal: Refusal) => void;
  /** Runs a build that a manager has sent. */
  readonly serveBuild: ExecRunnerDeps["serveBuild"];
  readonly images: ImageStore;
  readonly runtime: ContainerRuntime;
  readonly overlay: Overlay;
  readonly dns: DnsServer;
  readonly volumes: Volumes;
  readonly docker: DockerPlace;
  readonly disk: DiskHealth;
  readonly pressure: Pick<PressureWatch, "explain" | "shortages">;
  /** The folders whose disks are measured, beside that of the volumes. */
  readonly dataFolders: readonly string[];
  readonly ignoredStrains: readonly string[];
  readonly swarmAttachments: SwarmAttachments;
  readonly taskLinks: TaskLinks;
  readonly proxyHost: ProxyHost;
  readonly onContainer: OnContainer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}
