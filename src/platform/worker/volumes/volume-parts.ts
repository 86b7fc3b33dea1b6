import type { Clock } from "../../../base/clock.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { Logger } from "../../../base/log.ts";
import type { Random } from "../../../base/random.ts";
import { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { IdentitySource } from "../../../rpc/credentials.ts";
import type { ContainerRuntime } from "../../../runtime/container-runtime.ts";
import type { WorkerPart } from "../../../worker/worker-platform.ts";
import type { ImageSharing } from "../images/image-sharing.ts";
import type { NodeAddresses } from "../images/source-listener.ts";
import { openBackups } from "./open-backups.ts";
import type { VolumeAgent } from "./orders/volume-agent.ts";
import type { VolumePart } from "./orders/volume-part.ts";
import { Evictions } from "./transfer/evictions.ts";
import { Transfers } from "./transfer/transfers.ts";
import type { VolumeSource } from "./transfer/volume-source.ts";

export interface VolumePartsDeps {
  readonly nodeId: string;
  /** The folder in which the worker stores its state. */
  readonly stateDir: string;
  readonly agent: VolumeAgent;
  readonly sharing: Pick<ImageSharing, "tasks" | "inventory">;
  readonly volumeSource: VolumeSource;
  readonly runtime: ContainerRuntime;
  readonly channels: ChannelPool;
  readonly identity: IdentitySource;
  readonly addresses: NodeAddresses;
  readonly proxies?: Proxies | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Lets the agent of volumes follow the worker's session. */
export function volumesPart(deps: VolumePartsDeps): WorkerPart {
  const { agent } = deps;
  return {
    start: () => agent.start(createVolumeParts(deps)),
    describe: () => ({ volumes: agent.inventory() }),
    message: ({ pathQuestion }) => agent.hostPaths.follow(pathQuestion),
    assigned(set, hasChanged) {
      if (set.isComplete && hasChanged("volume")) agent.follow([...set.volume.values()]);
    },
    stop: () => agent.stop(),
  };
}

function createVolumeParts(deps: VolumePartsDeps): VolumePart[] {
  const { agent, sharing, identity, clock, random } = deps;
  const log = deps.log.child({ module: "volume-transfer" });
  const { backups, verifications, fillFromSnapshot } = openBackups(deps);
  const transfers = new Transfers({
    agent,
    fillFromSnapshot,
    clock,
    random,
    log,
    source: deps.volumeSource,
    address: () => sharing.inventory().address,
    taskImages: sharing.tasks,
    openPeers: () =>
      new ChannelPool({ identity, clock, log, serverRole: "worker", pingsOften: true }),
  });
  return [transfers, new Evictions({ ...deps, log }), backups, verifications];
}
