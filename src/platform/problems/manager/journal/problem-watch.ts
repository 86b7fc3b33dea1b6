import type { Clock, Timer } from "../../../../base/clock.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Store } from "../../../../store/store.ts";
import { isHidden } from "../detection/hidden-problems.ts";
import { noLeaderProblem } from "../detection/node-problems.ts";
import { saveProblemTimes } from "../detection/problem-times.ts";
import { hostOf } from "./about.ts";
import type { Journal } from "./journal.ts";
import { nextProblems, type TrackedProblem } from "./problem-entries.ts";

const pollIntervalMs = 5_000;
/** Poll less often while the store is unchanged, since only time-based problems can start or end then. */
const idlePollIntervalMs = 30_000;
const leaderlessPrefix = "leaderless/";

type ProblemsById = ReadonlyMap<string, TrackedProblem>;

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

/**
 * Records the start and end of problems in the journal. The leader records cluster problems, and each manager records
 * its own loss of the leader.
 */
export class ProblemWatch {
  readonly #deps: ProblemWatchDeps;
  #localProblems: ProblemsById | undefined;
  #clusterProblems: ProblemsById | undefined;
  #lastPoll = { index: 0, atMs: -Infinity };
  #timer: Timer | undefined;

  constructor(deps: ProblemWatchDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { clock, log } = this.#deps;
    const round = async (): Promise<void> => {
      await this.#poll().catch((err: unknown) => log.debug({ err }, "problems were not recorded"));
      if (this.#timer) this.start(); // Schedule the next round, unless `stop` was called.
    };
    this.#timer = clock.setTimer(pollIntervalMs, () => void round());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  async #poll(): Promise<void> {
    const { store, nodeId, isLeader, hasLeader, clock } = this.#deps;
    // This manager may have left a "no leader" problem open before it restarted.
    this.#localProblems ??= await this.#loadOpenProblems((id) => id === leaderlessPrefix + nodeId);
    const local = (hasLeader() ? [] : [noLeaderProblem(store.view())]).map((problem) => ({
      ...problem,
      id: leaderlessPrefix + nodeId,
      text: `as manager ${hostOf(store.view(), nodeId)} sees it, ${problem.text}`,
    }));
    this.#localProblems = this.#advance(this.#localProblems, local);
    if (!isLeader()) {
      this.#clusterProblems = undefined;
      return;
    }
    this.#clusterProblems ??= await this.#loadOpenProblems(
      (id) => !id.startsWith(leaderlessPrefix),
    );
    const [{ index }, atMs] = [store.view(), clock.monotonic()];
    const isIdle =
      index === this.#lastPoll.index && atMs - this.#lastPoll.atMs < idlePollIntervalMs;
    const hasUnrecordedChange = [...this.#clusterProblems.values()].some(
      ({ change, stageChange }) => change ?? stageChange,
    );
    if (isIdle && !hasUnrecordedChange) return;
    this.#lastPoll = { index, atMs };
    const problems = await this.#deps.problems();
    if (!isLeader()) return;
    this.#clusterProblems = this.#advance(this.#clusterProblems, problems);
    await saveProblemTimes(store, problems, clock.now());
  }

  #advance(before: ProblemsById, problems: readonly Problem[]): ProblemsById {
    const { store, journal, clock } = this.#deps;
    const now = { atMs: journal.now(), monotonicMs: clock.monotonic() };
    const next = nextProblems(before, problems, now, (sources) => isHidden(store.view(), sources));
    for (const entry of next.entries) journal.record(entry);
    return next.watched;
  }

  async #loadOpenProblems(matches: (problemId: string) => boolean): Promise<ProblemsById> {
    const open = (await this.#deps.journal.openProblems()).filter(({ fact }) =>
      matches(fact.problemId),
    );
    return new Map(open.map((begun) => [begun.fact.problemId, { begun, isRecorded: true }]));
  }
}
