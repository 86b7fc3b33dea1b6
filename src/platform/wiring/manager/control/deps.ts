import type { Proxies } from "../../../../base/http/choose-proxy.ts";
import type { CoreManager } from "../../../../manager/additions.ts";
import type { LeaderControlDeps } from "../../../../manager/control/methods.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import type { DeployQueue } from "../../../deploys/manager/queue/deploy-queue.ts";
import type { DelegatedLogins } from "../../../images/manager/delegated-logins.ts";
import type { FetchProgress } from "../../../images/manager/prefetch/fetch-progress.ts";
import type { Autoscaler } from "../../../monitoring/manager/autoscaler/autoscaler.ts";
import type { FrameTables } from "../../../monitoring/manager/history/time-series/pieces.ts";
import type { ClusterMetrics } from "../../../monitoring/manager/metrics/cluster-metrics.ts";
import type { AddressLoop } from "../../../sites/manager/floating/address-loop.ts";
import type { HostPathQueries } from "../../../storage/manager/volumes/host-path-queries.ts";

export interface PlatformControlDeps extends LeaderControlDeps<LeaderState> {
  /** Set when `clock` is the host's clock. */
  readonly clusterClock?: CoreManager["clusterClock"];
  readonly restartLeaderAround?: CoreManager["restartLeaderAround"];
  readonly timeSeries?: FrameTables;
  readonly delegatedLogins?: DelegatedLogins;
  readonly proxies?: Proxies | undefined;
}

/** The leader's in-memory state, which is not in the store. */
export interface LeaderState {
  readonly nodes: NodeRpc;
  readonly floating: AddressLoop;
  readonly paths: HostPathQueries;
  readonly autoscaler: Autoscaler;
  readonly metrics: ClusterMetrics;
  readonly deployQueue: DeployQueue;
  readonly fetchProgress: FetchProgress;
}
