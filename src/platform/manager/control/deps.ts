import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { CoreManager } from "../../../manager/additions.ts";
import type { LeaderControlDeps } from "../../../manager/control/methods.ts";
import type { NodeRpc } from "../../../manager/dispatcher/node-rpc.ts";
import type { HostPathQueries } from "../data/volumes/host-path-queries.ts";
import type { AddressLoop } from "../floating/address-loop.ts";
import type { DelegatedLogins } from "../images/delegated-logins.ts";
import type { Autoscaler } from "../monitoring/autoscaler/autoscaler.ts";
import type { FrameTables } from "../monitoring/history/time-series/pieces.ts";
import type { ClusterMetrics } from "../monitoring/metrics/cluster-metrics.ts";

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
}
