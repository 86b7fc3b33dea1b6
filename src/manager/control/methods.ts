import type { MethodDefinition } from "@grpc/proto-loader";
import type { Clock } from "../../base/clock.ts";
import type { Proxies } from "../../base/http/choose-proxy.ts";
import type { Random } from "../../base/random.ts";
import type { ControlDefinition } from "../../gen/skep/Control.ts";
import type { PathQuestions } from "../../platform/manager/data/volumes/path-questions.ts";
import type { AddressLoop } from "../../platform/manager/floating/address-loop.ts";
import type { LentLogins } from "../../platform/manager/images/lent-logins.ts";
import type { Autoscaler } from "../../platform/manager/monitoring/autoscaler/autoscaler.ts";
import type { FrameTables } from "../../platform/manager/monitoring/history/curves/pieces.ts";
import type { ClusterMetrics } from "../../platform/manager/monitoring/metrics/cluster-metrics.ts";
import type { Store } from "../../store/store.ts";
import type { NodeRpc } from "../dispatcher/node-rpc.ts";
import type { ProbeOrders } from "../dispatcher/probe-orders.ts";

/** The unary methods of the Control service, with decoded requests and complete responses. */
export type ControlMethods = {
  readonly [M in keyof ControlDefinition as string extends M
    ? never
    : M extends "Watch"
      ? never
      : Uncapitalize<string & M>]: ControlDefinition[M] extends MethodDefinition<
    infer _RequestInput,
    infer _ResponseInput,
    infer Request,
    infer Response
  >
    ? (request: Request) => Promise<Response>
    : never;
};

export interface ControlDeps {
  readonly store: Store;
  /**
   * Resolves once the store contains everything that was committed before the call. Throws NOT_LEADER or UNAVAILABLE.
   */
  readonly readBarrier: () => Promise<void>;
  /** Reaches the sessions of the nodes; undefined until the dispatcher runs. */
  readonly probeOrders?: () => ProbeOrders | undefined;
  readonly nodes?: () => NodeRpc | undefined;
  readonly floating?: () => AddressLoop | undefined;
  readonly paths?: () => PathQuestions | undefined;
  /** Knows the reasons of its latest decisions; undefined until the leader's loops run. */
  readonly autoscaler?: () => Pick<Autoscaler, "explain"> | undefined;
  /** Undefined until the dispatcher runs. */
  readonly metrics?: () => ClusterMetrics | undefined;
  readonly curves?: FrameTables;
  readonly clock: Clock;
  readonly random: Random;
  readonly lentLogins?: LentLogins;
  readonly proxies?: Proxies | undefined;
}
