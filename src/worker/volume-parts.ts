import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { IdentitySource } from "../rpc/credentials.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import type { NodeAddresses } from "./images/source-listener.ts";
import type { TaskImages } from "./images/task-images.ts";
import type { VolumeAgent } from "./volumes/orders/volume-agent.ts";
import type { VolumePart } from "./volumes/orders/volume-part.ts";

export interface VolumePartsDeps {
  readonly nodeId: string;
  /** The folder in which the worker stores its state. */
  readonly stateDir: string;
  readonly agent: VolumeAgent;
  readonly taskImages: TaskImages;
  readonly runtime: ContainerRuntime;
  readonly channels: ChannelPool;
  readonly identity: IdentitySource;
  readonly addresses: NodeAddresses;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Creates the parts that carry out the orders for transfers and backups. */
export function createVolumeParts(_deps: VolumePartsDeps): VolumePart[] {
  return [];
}
