import { ClusterError, isClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import type { ControlClient } from "../../gen/skep/Control.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import type { UnaryApi } from "../../rpc/api.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import { createLeaderApi } from "../../rpc/leader-forward.ts";
import { watchStore } from "../events/watch.ts";
import { withMigratedResponses } from "../migrations/leader-responses.ts";
import { probingMaxMs } from "../network-check/run-probes.ts";
import { listConfigsInParts } from "./config-lists.ts";
import type { ControlServerDeps } from "./control-server.ts";
import { withRequestDefaults } from "./local-control.ts";
import type { ControlMethods } from "./methods.ts";

/** Maximum duration of a call, including the search for a leader. So clients get a response within 5 s. */
const callTimeoutMs = 4_500;
/** Extra time allowed when the leader still has its quorum, and so is slow rather than gone. */
const busyLeaderMs = 15_000;

const noLeader =
  "The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online.";
/** The last leader may have written the change to its log. Then it is committed once enough managers are back. */
const unknownOutcome =
  "It is unknown whether this change was made or will still be made: check before you repeat it.";

/** The control API. It works on every manager, and the REST API uses it. */
export interface ControlApi extends UnaryApi<ControlClient> {
  /** Returns all changes from now on, until `signal` is aborted. */
  watch(signal: AbortSignal): AsyncIterable<WatchMessage>;
}

export interface ControlApiDeps extends ControlServerDeps {
  readonly leaderlessMs?: () => number;
  readonly channels: Pick<ChannelPool, "unary">;
  readonly random: Random;
}

/**
 * Creates a control API that sends calls to the leader, which may be this manager. A call throws UNAVAILABLE with
 * Swarm's message if it finds no leader within 4.5 s, or sooner if the cluster has already been leaderless for 3 s. The
 * message also says if the change may have been made.
 */
export function createControlApi(deps: ControlApiDeps): ControlApi {
  const { channels, clock, random } = deps;
  const withDefaultsCache = new WeakMap<ControlMethods, ControlMethods>();
  const local = (): UnaryApi<ControlClient> | undefined => {
    const methods = deps.local();
    if (methods === undefined) return undefined;
    const withDefaults = withDefaultsCache.get(methods) ?? withRequestDefaults(methods);
    withDefaultsCache.set(methods, withDefaults);
    return withDefaults as UnaryApi<ControlClient>;
  };
  const api = createLeaderApi<UnaryApi<ControlClient>>(
    {
      service: "Control",
      local,
      leaderAddress: deps.leaderAddress,
      ...(deps.leaderlessMs === undefined ? {} : { leaderlessMs: deps.leaderlessMs }),
      isRead: (method) => /^(Get|List|Check)/.test(method),
      timeoutMs: callTimeoutMs,
      busyLeaderMs: (method) => (method === "CheckNetwork" ? probingMaxMs : busyLeaderMs),
    },
    { channels, clock, random },
  );
  const hasLeader = (): boolean => deps.local() !== undefined || deps.leaderAddress() !== undefined;
  const methods = Object.entries(api).map(([key, method]) => [
    key,
    explainMissingLeader(method, hasLeader),
  ]);
  const unary = withMigratedResponses(Object.fromEntries(methods) as UnaryApi<ControlClient>);
  return {
    ...unary,
    // The list from a remote leader could exceed the gRPC message size limit.
    listConfigs: (request) =>
      deps.local() === undefined ? listConfigsInParts(unary, request) : unary.listConfigs(request),
    watch: (signal) => watchStore(deps.store, clock, signal),
  };
}

function explainMissingLeader(
  method: (request: never) => Promise<unknown>,
  hasLeader: () => boolean,
): (request: never) => Promise<unknown> {
  return async (request) => {
    try {
      return await method(request);
    } catch (error) {
      const isLeaderError = isClusterError(error, "NOT_LEADER", "UNAVAILABLE", "DEADLINE_EXCEEDED");
      if (!isLeaderError || hasLeader()) throw error;
      const text =
        error.details["outcome"] === "unknown" ? `${noLeader} ${unknownOutcome}` : noLeader;
      throw new ClusterError("UNAVAILABLE", text, { cause: error });
    }
  };
}
