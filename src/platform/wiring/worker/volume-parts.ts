import { join } from "node:path";
import { failedPrecondition } from "../../../base/errors.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { IdentitySource } from "../../../rpc/credentials.ts";
import type { WorkerCore, WorkerPart } from "../../../worker/worker-platform.ts";
import { Restic } from "../../backups/restic/restic.ts";
import { backupSource } from "../../backups/worker/receive-snapshot.ts";
import { Comparisons } from "../../backups/worker/verify/comparisons.ts";
import { Verifications } from "../../backups/worker/verify/verifications.ts";
import { VolumeBackups } from "../../backups/worker/volume-backups.ts";
import type { ImageSharing } from "../../images/worker/image-sharing.ts";
import type { VolumeAgent } from "../../storage/worker/commands/volume-agent.ts";
import type { VolumePart } from "../../storage/worker/commands/volume-part.ts";
import { Evictions } from "../../storage/worker/transfer/evictions.ts";
import { Transfers } from "../../storage/worker/transfer/transfers.ts";
import type { VolumeSource } from "../../storage/worker/transfer/volume-source.ts";

export interface VolumePartsDeps
  extends Pick<WorkerCore, "stateDir" | "runtime" | "channels" | "clock" | "random" | "log"> {
  readonly agent: VolumeAgent;
  readonly sharing: Pick<ImageSharing, "tasks" | "inventory">;
  readonly volumeSource: VolumeSource;
  readonly identity: IdentitySource;
  readonly proxies: Proxies | undefined;
  readonly sshFolder: string;
}

/** The node's latest session, which may have ended. */
interface Session {
  readonly address: string;
  readonly id: string;
}

const sessionCheckTimeoutMs = 5_000;

/** Connects the volume agent to the worker's lifecycle and assignments. */
export function volumesPart(deps: VolumePartsDeps): WorkerPart {
  const { agent } = deps;
  const session = { address: "", id: "" };
  return {
    start: () => agent.start(createVolumeParts(deps, session)),
    describe: () => ({ volumes: agent.inventory() }),
    message({ sessionId, pathQuestion }) {
      session.id = sessionId;
      agent.hostPaths.follow(pathQuestion);
    },
    connected(address) {
      session.address = address;
    },
    assigned(set, hasChanged) {
      if (set.isComplete && hasChanged("volume")) agent.follow([...set.volume.values()]);
    },
    stop: () => agent.stop(),
  };
}

function createVolumeParts(deps: VolumePartsDeps, session: Session): VolumePart[] {
  const { agent, sharing, identity, proxies, sshFolder, clock, random } = deps;
  const log = deps.log.child({ module: "volume-transfer" });
  const restic = new Restic(
    { folder: join(deps.stateDir, "restic"), sshFolder },
    { clock, random, proxies },
  );
  const shared = { ...deps, restic, copies: agent.copies, reportNow: () => agent.reportNow() };
  const backups = new VolumeBackups({
    ...shared,
    freezer: deps.runtime.freezer,
    sessionCheck: () => sessionCheck({ ...session }, deps),
    log: deps.log.child({ module: "volume-backups" }),
  });
  const transfers = new Transfers({
    ...shared,
    log,
    backups: backupSource({ restic, clock, log, taskImages: sharing.tasks }),
    source: deps.volumeSource,
    address: () => sharing.inventory().address,
    taskImages: sharing.tasks,
    openPeers: () =>
      new ChannelPool({ identity, clock, log, serverRole: "worker", pingsOften: true }),
  });
  return [
    transfers,
    new Evictions({ ...deps, log }),
    backups,
    new Verifications(shared),
    new Comparisons(shared),
  ];
}

// The leader refuses the heartbeat of a session that has ended, so an answer proves that the node is not given up.
function sessionCheck({ address, id }: Session, { channels }: VolumePartsDeps) {
  return async (): Promise<void> => {
    if (address === "") throw failedPrecondition("the node has no contact with the leader");
    const options = { timeoutMs: sessionCheckTimeoutMs };
    await channels.unary(address, "Dispatcher", "Heartbeat", { sessionId: id }, options);
  };
}
