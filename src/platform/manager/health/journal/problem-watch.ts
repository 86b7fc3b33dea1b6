import type { Clock, Timer } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Store } from "../../../../store/store.ts";
import { noLeaderProblem } from "../problems/node-problems.ts";
import { saveTimes } from "../problems/problem-times.ts";
import { hostOf } from "./about.ts";
import type { Journal } from "./journal.ts";
import { nextProblems, type Watched } from "./problem-entries.ts";

const lookEveryMs = 5_000;
/** While the state stays the same, only time can bring or end a problem. */
const idleLookEveryMs = 30_000;
const leaderlessId = "leaderless/";

type ById = ReadonlyMap<string, Watched>;

export interface ProblemWatchDeps {
  readonly nodeId: string;
  readonly store: Store;
  readonly journal: Pick<Journal, "now" | "record" | "openProblems">;
  readonly isLeader: () => boolean;
  readonly hasLeader: () => boolean;
  readonly problems: () => Promise<readonly Problem[]>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Records when problems begin and end. The leader does that, except that each manager says when it finds no leader. */
export class ProblemWatch {
  readonly #deps: ProblemWatchDeps;
  #own: ById | undefined;
  #ofCluster: ById | undefined;
  #looked = { index: 0, atMs: -Infinity };
  #timer: Timer | undefined;

  constructor(deps: ProblemWatchDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { clock, log } = this.#deps;
    const round = async (): Promise<void> => {
      await this.#look().catch((err: unknown) => log.debug({ err }, "problems were not recorded"));
      if (this.#timer) this.start();
    };
    this.#timer = clock.setTimer(lookEveryMs, () => void round());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #look(): Promise<void> {
    const { store, nodeId, isLeader, hasLeader, clock } = this.#deps;
    // A manager that has restarted may have left its own problem open.
    this.#own ??= await this.#open((id) => id === leaderlessId + nodeId);
    const own = (hasLeader() ? [] : [noLeaderProblem(store.view())]).map((problem) => ({
      ...problem,
      id: leaderlessId + nodeId,
      text: `as manager ${hostOf(store.view(), nodeId)} sees it, ${problem.text}`,
    }));
    this.#own = this.#advance(this.#own, own);
    if (!isLeader()) {
      this.#ofCluster = undefined;
      return;
    }
    this.#ofCluster ??= await this.#open((id) => !id.startsWith(leaderlessId));
    const [{ index }, atMs] = [store.view(), clock.monotonic()];
    const isIdle = index === this.#looked.index && atMs - this.#looked.atMs < idleLookEveryMs;
    if (isIdle && ![...this.#ofCluster.values()].some(({ change }) => change)) return;
    this.#looked = { index, atMs };
    const problems = await this.#deps.problems();
    if (!isLeader()) return;
    this.#ofCluster = this.#advance(this.#ofCluster, problems);
    await saveTimes(store, problems, clock.now());
  }

  #advance(before: ById, problems: readonly Problem[]): ById {
    const { journal, clock } = this.#deps;
    const next = nextProblems(before, problems, {
      atMs: journal.now(),
      monotonicMs: clock.monotonic(),
    });
    for (const entry of next.entries) journal.record(entry);
    return next.watched;
  }

  async #open(isWanted: (problemId: string) => boolean): Promise<ById> {
    const open = (await this.#deps.journal.openProblems()).filter(({ fact }) =>
      isWanted(fact.problemId),
    );
    return new Map(open.map((begun) => [begun.fact.problemId, { begun, isRecorded: true }]));
  }
}
