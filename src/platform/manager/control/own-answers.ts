import type { Clock } from "../../../base/clock.ts";
import { isClusterError } from "../../../base/errors.ts";
import type { ListProblemsResponse } from "../../../gen/skep/ListProblemsResponse.ts";
import type { ControlApi } from "../../../manager/control/control-api.ts";
import type { Store } from "../../../store/store.ts";
import { listProblems } from "../health/problems/find-problems.ts";
import { noLeaderProblem } from "../health/problems/node-problems.ts";
import { withTimes } from "../health/problems/problem-times.ts";
import type { FrameTables } from "../monitoring/history/curves/pieces.ts";
import { queryCurves } from "../monitoring/history/curves/query-curves.ts";
import { listHidden } from "../stacks/variables/hidden.ts";

interface OwnAnswerDeps {
  readonly store: Pick<Store, "view">;
  readonly leaderAddress: () => string | undefined;
  readonly leaderlessMs?: () => number;
  readonly curves?: FrameTables;
  readonly clock: Clock;
}

/** Lets this manager answer the calls that must work without a leader. */
export function withOwnAnswers(api: ControlApi, deps: OwnAnswerDeps): ControlApi {
  return {
    ...api,
    getCurves: (request) =>
      deps.curves ? queryCurves(deps.curves, request) : api.getCurves(request),
    listProblems: (request) => api.listProblems(request).catch(listOwnProblems(deps)),
    // Readers can look at this node's containers also while there is no leader, or an old one.
    listHiddenValues: async (request) => {
      const own = () => listHidden(deps.store.view());
      return deps.leaderAddress() ? await api.listHiddenValues(request).catch(own) : own();
    },
  };
}

/** The list matters most when no leader answers. For a leader that is too old for it, this manager's state does. */
function listOwnProblems({ store, clock, leaderlessMs }: OwnAnswerDeps) {
  return async (error: unknown): Promise<ListProblemsResponse> => {
    if (isClusterError(error, "UNIMPLEMENTED")) {
      return { problems: await listProblems(store.view(), clock) };
    }
    if (!isClusterError(error, "NOT_LEADER", "UNAVAILABLE", "DEADLINE_EXCEEDED")) throw error;
    const sinceMs = clock.now() - (leaderlessMs?.() ?? 0);
    return {
      problems: withTimes(
        store.view(),
        [{ ...noLeaderProblem(store.view()), sinceMs }],
        clock.now(),
      ),
    };
  };
}
