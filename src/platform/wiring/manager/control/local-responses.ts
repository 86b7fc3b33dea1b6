import type { Clock } from "../../../../base/clock.ts";
import { isClusterError } from "../../../../base/errors.ts";
import type { ListProblemsResponse } from "../../../../gen/skep/ListProblemsResponse.ts";
import type { ControlApi } from "../../../../manager/control/control-api.ts";
import type { Store } from "../../../../store/store.ts";
import type { FrameTables } from "../../../monitoring/manager/history/time-series/pieces.ts";
import { queryTimeSeries } from "../../../monitoring/manager/history/time-series/query-time-series.ts";
import type { OwnAddresses } from "../../../problems/manager/detection/address-changes.ts";
import { noLeaderProblem } from "../../../problems/manager/detection/node-problems.ts";
import { withProblemTimes } from "../../../problems/manager/detection/problem-times.ts";
import { withOutdatedNodeChecks } from "../../../problems/manager/outdated-nodes.ts";
import { listHidden } from "../../../variables/manager/hidden.ts";

interface LocalResponseDeps {
  readonly store: Pick<Store, "view">;
  readonly leaderAddress: () => string | undefined;
  /** How long this manager has been without a leader. */
  readonly leaderlessMs?: () => number;
  readonly self?: () => OwnAddresses | undefined;
  readonly timeSeries?: FrameTables;
  readonly clock: Clock;
}

/** Lets this manager answer the calls that must work without a leader. */
export function withLocalResponses(api: ControlApi, deps: LocalResponseDeps): ControlApi {
  const checked = withOutdatedNodeChecks(api, deps);
  return {
    ...api,
    updateNode: checked.updateNode,
    // "Curves" is the API's name for time series.
    getCurves: (request) =>
      deps.timeSeries ? queryTimeSeries(deps.timeSeries, request) : api.getCurves(request),
    listProblems: (request) => checked.listProblems(request).catch(localProblemsFallback(deps)),
    // Read-only users can inspect this node's containers even if the leader is missing, so the list of
    // values to redact must be available then too.
    listHiddenValues: async (request) => {
      const listLocal = () => listHidden(deps.store.view(), request);
      return deps.leaderAddress()
        ? await api.listHiddenValues(request).catch(listLocal)
        : listLocal();
    },
  };
}

/** Handles a failed `listProblems` call. Reports an unreachable leader as a problem. */
function localProblemsFallback({ store, clock, leaderlessMs, self }: LocalResponseDeps) {
  return async (error: unknown): Promise<ListProblemsResponse> => {
    if (!isClusterError(error, "NOT_LEADER", "UNAVAILABLE", "DEADLINE_EXCEEDED")) throw error;
    const sinceMs = clock.now() - (leaderlessMs?.() ?? 0);
    return {
      problems: withProblemTimes(
        store.view(),
        [{ ...noLeaderProblem(store.view(), self?.()), sinceMs }],
        clock.now(),
      ),
    };
  };
}
