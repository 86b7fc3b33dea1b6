import { Backoff } from "../base/async/backoff.ts";
import { retry } from "../base/async/retry.ts";
import { sleep } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Transaction } from "../store/store-view.ts";
import type { CoreLeader, LeaderAdditions } from "./additions.ts";
import type { NewCluster } from "./cluster-init.ts";
import { type Loop, startAll } from "./common/loop.ts";
import { Dispatcher, type DispatcherDeps } from "./dispatcher/dispatcher.ts";
import { planAcceptance } from "./dispatcher/history-check.ts";
import { startLeaderLoops } from "./leader-loops.ts";
import { LogBroker } from "./logs/log-broker.ts";
import type { RoleManagerDeps } from "./membership/role-manager.ts";
import { lastRunMigrations } from "./migrations/last-runs.ts";
import { rollbackTargetMigrations } from "./migrations/rollback-targets.ts";

const retryMs = { initialMs: 100, maxMs: 1_000 };
const startWait = { pollMs: 20, maxMs: 10_000 };

export interface LeadershipDeps<Added> extends DispatcherDeps, RoleManagerDeps {
  /** The first objects of a new cluster, which are created if they do not exist yet. */
  readonly bootstrap: Pick<NewCluster, "cluster" | "node"> | undefined;
  /** After a forced new cluster or a restore: the transaction to run first, when this member first becomes leader. */
  readonly takeOver: ((tx: Transaction) => void) | undefined;
  /** Called each time the leader's loops have started. */
  readonly onLeading: () => void;
  /** Creates the platform layer's additions for one term. */
  readonly lead?: (core: CoreLeader) => Added | undefined;
}

interface LeaderParts<Added> {
  readonly dispatcher: Dispatcher;
  readonly logBroker: LogBroker;
  readonly added: Added | undefined;
  readonly running: readonly Pick<Loop, "stop">[];
}

/**
 * Starts the leader's loops when this member becomes the leader, and stops them when it loses the leadership. These
 * changes run one after another.
 */
export class Leadership<Added extends LeaderAdditions = LeaderAdditions> {
  readonly #deps: LeadershipDeps<Added>;
  readonly #log: Logger;
  #unsubscribe: (() => void)[] = [];
  #shouldLead = false;
  #term = 0;
  #transitionAbort = new AbortController();
  #parts: LeaderParts<Added> | undefined;
  /** Whether the bootstrap or takeover transaction, if any, has been committed in this term. */
  #isPrepared = false;
  #transitionQueue: Promise<void> = Promise.resolve();
  #takeOver: ((tx: Transaction) => void) | undefined;
  #starting: Promise<void> | undefined;

  constructor(deps: LeadershipDeps<Added>) {
    this.#deps = deps;
    this.#takeOver = deps.takeOver;
    this.#log = deps.log.child({ module: "leadership" });
  }

  /** Whether the leader's loops run on this node. */
  get isLeading(): boolean {
    return this.#shouldLead && this.#parts !== undefined;
  }

  /**
   * Whether this node may answer control requests. That is possible before the leader's loops run, so that clients can
   * write again sooner.
   */
  get servesState(): boolean {
    return this.#shouldLead && this.#isPrepared;
  }

  get dispatcher(): Dispatcher | undefined {
    return this.isLeading ? this.#parts?.dispatcher : undefined;
  }

  get logBroker(): LogBroker | undefined {
    return this.isLeading ? this.#parts?.logBroker : undefined;
  }

  /** The platform layer's additions for the current term. */
  get added(): Added | undefined {
    return this.isLeading ? this.#parts?.added : undefined;
  }

  /**
   * If this member has just won an election, waits until its loops run, it loses leadership, or the wait times out.
   * Otherwise resolves immediately.
   */
  async started(): Promise<void> {
    this.#starting ??= this.#waitUntilStarted().finally(() => {
      this.#starting = undefined;
    });
    await this.#starting;
  }

  start(): void {
    const { raft } = this.#deps;
    this.#unsubscribe = [
      raft.onLeadership(({ isLeader, term }) => this.#onLeadershipChange(isLeader, term)),
      raft.onMembers(() => this.#parts?.dispatcher.sessions.wakeAll()),
    ];
    const { isLeader, term } = raft.status();
    this.#onLeadershipChange(isLeader, term);
  }

  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe.splice(0)) unsubscribe();
    this.#onLeadershipChange(false, 0);
    await this.#transitionQueue;
  }

  /** Runs `work` while the leader's loops are stopped. They then start again, without their in-memory state. */
  async restartAround<T>(work: () => Promise<T>): Promise<T> {
    const term = this.#term;
    const result = this.#transitionQueue.then(() => this.#stopLeading()).then(work);
    this.#transitionQueue = Promise.allSettled([result]).then(() => this.#transition(term));
    return await result;
  }

  async #waitUntilStarted(): Promise<void> {
    const { raft, clock } = this.#deps;
    const endMs = clock.monotonic() + startWait.maxMs;
    const isSubscribed = () => this.#unsubscribe.length > 0; // False after `stop`.
    while (!this.isLeading && isSubscribed() && clock.monotonic() < endMs) {
      const { raftId, leaderId } = raft.status();
      const isElected = leaderId !== 0 && leaderId === raftId;
      if (!isElected) return;
      await sleep(clock, startWait.pollMs);
    }
  }

  #onLeadershipChange(isLeader: boolean, term: number): void {
    const staysFollower = !isLeader && !this.#shouldLead;
    const leadsSameTerm = isLeader && this.#shouldLead && term === this.#term;
    if (staysFollower || leadsSameTerm) return;
    this.#shouldLead = isLeader;
    this.#term = term;
    this.#transitionAbort.abort();
    this.#transitionAbort = new AbortController();
    this.#transitionQueue = this.#transitionQueue.then(() => this.#transition(term));
  }

  async #transition(term: number): Promise<void> {
    await this.#stopLeading();
    const { clock, random } = this.#deps;
    const backoff = new Backoff({ ...retryMs, random });
    const begin = async () => {
      if (this.#shouldLead && this.#term === term) await this.#startLeading(term);
    };
    // Starting also fails if leadership is lost midway. Without a quorum, we retry until Raft steps down.
    await retry(begin, {
      onRetry: async (err) => {
        this.#log.info({ err, term }, "the leader's loops could not start yet");
        await this.#stopLeading();
        await sleep(clock, backoff.nextMs(), this.#transitionAbort.signal).catch(() => {});
      },
    });
  }

  async #startLeading(term: number): Promise<void> {
    this.#log.info({ term }, "this manager is the leader");
    await this.#bootstrap();
    this.#isPrepared = true;
    const dispatcher = new Dispatcher(this.#deps);
    const logBroker = new LogBroker(this.#deps);
    const added = this.#deps.lead?.({ ...this.#deps, dispatcher, logBroker });
    const running = [logBroker, startAll(added?.sessionLoops ?? []), dispatcher];
    try {
      const { store } = this.#deps;
      await store.batch([
        ...rollbackTargetMigrations(store.view()),
        ...lastRunMigrations(store.view()),
        ...(added?.migrations() ?? []),
      ]);
      await dispatcher.start(added?.sessionParts, added?.assignmentParts);
    } catch (error) {
      await Promise.all(running.map((part) => part.stop()));
      throw error;
    }
    const isConnected = (nodeId: string) => dispatcher.cloneDetector.isConnected(nodeId);
    const { updateGates, findRestores } = added ?? {};
    const deps = { ...this.#deps, isConnected, updateGates, findRestores };
    const loops = startLeaderLoops(deps, added?.loops() ?? []);
    this.#parts = { dispatcher, logBroker, added, running: [...running, loops] };
    this.#deps.onLeading();
  }

  async #stopLeading(): Promise<void> {
    this.#isPrepared = false;
    const parts = this.#parts;
    if (parts === undefined) return;
    this.#parts = undefined;
    await Promise.all(parts.running.map((part) => part.stop?.()));
    this.#log.info({}, "this manager is no longer the leader");
  }

  async #bootstrap(): Promise<void> {
    const { bootstrap, store } = this.#deps;
    if (this.#takeOver !== undefined) {
      await store.update(this.#takeOver);
      // Whoever forces a new cluster or restores a backup has chosen this state, although nodes may have seen a newer one.
      await store.batch(planAcceptance(store.view().all("node")));
    }
    this.#takeOver = undefined;
    if (bootstrap === undefined) return;
    await store.update((tx) => {
      if (tx.cluster() !== undefined) return;
      tx.create("cluster", bootstrap.cluster);
      tx.create("node", bootstrap.node);
    });
  }
}
