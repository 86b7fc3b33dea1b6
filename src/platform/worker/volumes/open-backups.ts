import { join } from "node:path";
import type { Clock } from "../../../base/clock.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { Logger } from "../../../base/log.ts";
import type { Random } from "../../../base/random.ts";
import { Restic } from "../../../base/restic/restic.ts";
import type { ContainerRuntime } from "../../../runtime/container-runtime.ts";
import { restoreSnapshot } from "./backups/restore-snapshot.ts";
import { VolumeBackups } from "./backups/volume-backups.ts";
import type { VolumeAgent } from "./orders/volume-agent.ts";
import type { FillFromSnapshot } from "./transfer/fill-from-snapshot.ts";
import { Verifications } from "./verify/verifications.ts";

export interface OpenBackupsDeps {
  /** restic's cache lies below it. */
  readonly stateDir: string;
  readonly agent: VolumeAgent;
  readonly runtime: Pick<ContainerRuntime, "freezer">;
  readonly proxies?: Proxies | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Creates the parts that make and verify backups, and the function with which transfers restore them. */
export function openBackups({
  stateDir,
  agent,
  runtime,
  proxies,
  clock,
  random,
  log,
}: OpenBackupsDeps): {
  backups: VolumeBackups;
  verifications: Verifications;
  fillFromSnapshot: FillFromSnapshot;
} {
  const restic = new Restic({ folder: join(stateDir, "restic") }, { clock, random, proxies });
  const backups = new VolumeBackups({
    restic,
    clock,
    random,
    copies: agent.copies,
    freezer: runtime.freezer,
    reportNow: () => agent.reportNow(),
    log: log.child({ module: "volume-backups" }),
  });
  const verifications = new Verifications({
    restic,
    clock,
    log,
    copies: agent.copies,
    reportNow: () => agent.reportNow(),
  });
  return {
    backups,
    verifications,
    fillFromSnapshot: (request) => restoreSnapshot(request, { restic, clock }),
  };
}
