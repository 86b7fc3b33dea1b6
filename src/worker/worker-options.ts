import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { ResolverClient } from "../dns/resolver-client.ts";
import type { NodeDescription } from "../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../gen/skep/SessionMessage.ts";
import type { ImageStore } from "../image/image-store.ts";
import type { TaskLinks } from "../local-networks/task-links.ts";
import type { Overlay } from "../overlay/overlay.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import type { Refusal } from "./agent/refusal.ts";
import type { SwarmAttachments } from "./executor/attachment-tasks.ts";
import type { OnContainer } from "./executor/container-events.ts";
import type { DiskHealth } from "./pressure/disk-health.ts";
import type { PressureWatch } from "./pressure/pressure-watch.ts";
import type { Volumes } from "./volumes/volumes.ts";

export interface WorkerDeps {
  readonly nodeId: string;
  /** The folder in which the worker stores its state. */
  readonly stateDir: string;
  readonly channels: ChannelPool;
  /** The addresses of the managers, beginning with the most likely leader. */
  readonly managers: () => readonly string[];
  /** Throws if this node must not open a session with that manager. */
  readonly checkLeader?: (address: string, signal: AbortSignal) => Promise<void>;
  readonly describe: () => NodeDescription;
  /** Called with the node object, managers and root certificates that the leader sends. */
  readonly onSession: (message: SessionMessage) => void;
  /** Called when the node's assignments have changed. */
  readonly onAssignments: () => void;
  /** Called when a manager refuses this node, for example because it was removed from the cluster. */
  readonly onRefused: (refusal: Refusal) => void;
  readonly images: ImageStore;
  readonly runtime: ContainerRuntime;
  readonly overlay: Overlay;
  readonly dns: ResolverClient;
  readonly volumes: Volumes;
  readonly disk: DiskHealth;
  readonly pressure: Pick<PressureWatch, "explain" | "shortages">;
  readonly swarmAttachments: SwarmAttachments;
  readonly taskLinks: TaskLinks;
  readonly onContainer: OnContainer;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}
