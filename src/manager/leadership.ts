import { Backoff } from "../base/async/backoff.ts";
import { type Clock, sleep } from "../base/clock.ts";
import type { Proxies } from "../base/http/choose-proxy.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { Peer } from "../gen/skep/Peer.ts";
import { hookRunner } from "../platform/manager/exec/one-off/hooks.ts";
import { FailureRecorder } from "../platform/manager/failures/failure-recorder.ts";
import type { LentLogins } from "../platform/manager/images/lent-logins.ts";
import { Autoscaler } from "../platform/manager/monitoring/autoscaler/autoscaler.ts";
import type { CurveRecorder } from "../platform/manager/monitoring/history/curves/curve-recorder.ts";
import { startFailureLogs } from "../platform/manager/releases/failure-logs.ts";
import type { HostWatches } from "../rpc/host-watch.ts";
import type { Store } from "../store/store.ts";
import type { Transaction } from "../store/store-view.ts";
import type { NewCluster } from "./cluster-init.ts";
import { Dispatcher } from "./dispatcher/dispatcher.ts";
import { startLeaderLoops } from "./leader-loops.ts";
import { LogBroker } from "./logs/log-broker.ts";
import type { RaftControl } from "./membership/raft-control.ts";

const retryMs = { initialMs: 100, maxMs: 1_000 };
const startWait = { pollMs: 20, maxMs: 10_000 };

export interface LeadershipDeps {
  readonly nodeId: string;
  readonly store: Store;
  readonly raft: RaftControl;
  /** The first objects of a new cluster, which are created if they do not exist yet. */
  readonly bootstrap: Pick<NewCluster, "cluster" | "node"> | undefined;
  /** A change of the state that must be made before anything else when this member first becomes leader. */
  readonly takeOver: ((tx: Transaction) => void) | undefined;
  readonly peers: () => readonly Peer[];
  /** Called each time the leader's loops have started. */
  readonly onLeading: () => void;
  /** Tells which hosts answer. Without it, only the probes of other nodes can tell. */
  readonly hosts?: HostWatches;
  readonly clock: Clock;
  /** The clock of the host, if `clock` is the cluster's. */
  readonly hostClock?: Clock;
  readonly random: Random;
  readonly curves?: CurveRecorder;
  readonly inheritHistory?: (address: string) => Promise<void>;
  readonly lentLogins?: LentLogins;
  readonly proxies?: Proxies | undefined;
  readonly log: Logger;
}

interface LeaderParts {
  readonly dispatcher: Dispatcher;
  readonly logBroker: LogBroker;
  readonly releaseLogs: { stop(): Promise<void> };
  readonly failures: FailureRecorder;
  readonly autoscaler: Autoscaler;
  readonly loops: { stop(): Promise<void> };
}

/**
 * Starts the leader's loops when this member becomes the leader, and stops them when it loses the leadership. These
 * changes run one after another.
 */
export class Leadership {
  readonly #deps: LeadershipDeps;
  readonly #log: Logger;
  #unsubscribe: (() => void)[] = [];
  #isWanted = false;
  #term = 0;
  #changed = new AbortController();
  #parts: LeaderParts | undefined;
  #isPrepared = false;
  #tail: Promise<void> = Promise.resolve();
  #takeOver: ((tx: Transaction) => void) | undefined;
  #starting: Promise<void> | undefined;

  constructor(deps: LeadershipDeps) {
    this.#deps = deps;
    this.#takeOver = deps.takeOver;
    this.#log = deps.log.child({ module: "leadership" });
  }

  /** Whether the leader's loops run on this node. */
  get isLeading(): boolean {
    return this.#isWanted && this.#parts !== undefined;
  }

  /**
   * Whether this node may answer control requests. That is possible before the leader's loops run, so that clients can
   * write again sooner.
   */
  get servesState(): boolean {
    return this.#isWanted && this.#isPrepared;
  }

  get dispatcher(): Dispatcher | undefined {
    return this.isLeading ? this.#parts?.dispatcher : undefined;
  }

  get logBroker(): LogBroker | undefined {
    return this.isLeading ? this.#parts?.logBroker : undefined;
  }

  get autoscaler(): Autoscaler | undefined {
    return this.isLeading ? this.#parts?.autoscaler : undefined;
  }

  /** If this member has just won an election, resolves when its loops run, or will not soon. Otherwise at once. */
  async started(): Promise<void> {
    this.#starting ??= this.#untilStarted().finally(() => {
      this.#starting = undefined;
    });
    await this.#starting;
  }

  start(): void {
    const { raft } = this.#deps;
    this.#unsubscribe = [
      raft.onLeadership(({ isLeader, term }) => this.#want(isLeader, term)),
      raft.onMembers(() => this.#parts?.dispatcher.peersChanged()),
    ];
    const { isLeader, term } = raft.status();
    this.#want(isLeader, term);
  }

  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe.splice(0)) unsubscribe();
    this.#want(false, 0);
    await this.#tail;
  }

  async #untilStarted(): Promise<void> {
    const { raft, clock } = this.#deps;
    const endMs = clock.monotonic() + startWait.maxMs;
    while (!this.isLeading && this.#unsubscribe.length > 0 && clock.monotonic() < endMs) {
      const { raftId, leaderId } = raft.status();
      if (leaderId === 0 || leaderId !== raftId) return;
      await sleep(clock, startWait.pollMs);
    }
  }

  #want(isLeader: boolean, term: number): void {
    if (isLeader === this.#isWanted && (!isLeader || term === this.#term)) return;
    this.#isWanted = isLeader;
    this.#term = term;
    this.#changed.abort();
    this.#changed = new AbortController();
    this.#tail = this.#tail.then(() => this.#change(term));
  }

  async #change(term: number): Promise<void> {
    await this.#resign();
    const { clock, random } = this.#deps;
    const backoff = new Backoff({ ...retryMs, random });
    while (this.#isWanted && this.#term === term) {
      try {
        await this.#begin(term);
        return;
      } catch (error) {
        // This also happens when the leadership is lost meanwhile. Without a quorum, it is retried until raft steps
        // down.
        this.#log.info({ err: error, term }, "the leader's loops could not start yet");
        await this.#resign();
        await sleep(clock, backoff.nextMs(), this.#changed.signal).catch(() => {});
      }
    }
  }

  async #begin(term: number): Promise<void> {
    this.#log.info({ term }, "this manager is the leader");
    await this.#bootstrap();
    this.#isPrepared = true;
    const { store, clock, random } = this.#deps;
    const dispatcher = new Dispatcher(this.#deps);
    try {
      await dispatcher.start();
    } catch (error) {
      await dispatcher.stop();
      throw error;
    }
    const { curves } = this.#deps;
    if (curves) dispatcher.metrics.onReadings((readings) => void curves.add(readings));
    const autoscaler = new Autoscaler({ ...this.#deps, samples: dispatcher.metrics });
    autoscaler.start();
    const logBroker = new LogBroker({ store, clock, random });
    const failures = new FailureRecorder({ ...this.#deps, logs: logBroker });
    failures.start();
    this.#parts = {
      autoscaler,
      dispatcher,
      logBroker,
      releaseLogs: startFailureLogs({ ...this.#deps, logBroker }),
      failures,
      loops: startLeaderLoops({
        ...this.#deps,
        slowVerdicts: dispatcher.metrics.traffic.routes,
        answers: dispatcher.metrics.traffic,
        runHook: hookRunner(this.#deps, dispatcher.oneOffs),
        isConnected: (nodeId) => dispatcher.rollCalls.isConnected(nodeId),
      }),
    };
    this.#deps.onLeading();
  }

  async #resign(): Promise<void> {
    this.#isPrepared = false;
    const parts = this.#parts;
    if (parts === undefined) return;
    this.#parts = undefined;
    parts.logBroker.stop();
    await Promise.all([
      parts.dispatcher.stop(),
      parts.autoscaler.stop(),
      parts.loops.stop(),
      parts.releaseLogs.stop(),
      parts.failures.stop(),
    ]);
    this.#log.info({}, "this manager is no longer the leader");
  }

  async #bootstrap(): Promise<void> {
    const { bootstrap, store } = this.#deps;
    if (this.#takeOver !== undefined) await store.update(this.#takeOver);
    this.#takeOver = undefined;
    if (bootstrap === undefined) return;
    await store.update((tx) => {
      if (tx.cluster() !== undefined) return;
      tx.create("cluster", bootstrap.cluster);
      tx.create("node", bootstrap.node);
    });
  }
}
