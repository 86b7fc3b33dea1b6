import { type Clock, sleep, type Timer } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import type { GetRenewalsResponse } from "../../../../gen/skep/GetRenewalsResponse.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import { addressesToTry } from "../../../../manager/dispatcher/hosts/host-evidence.ts";
import type { NodeRpc } from "../../../../manager/dispatcher/node-rpc.ts";
import { clockAheadMs } from "../../../../model/agreed-time.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Store } from "../../../../store/store.ts";
import { applyObservations, missingHostOf } from "./apply-observations.ts";
import type { HostObservation } from "./next-outage.ts";
import { endExpiredTasks, leasedTasksOfDownNodes } from "./task-leases.ts";

const tickMs = 500;
/** The pause between two rounds of probes, unless a restore is due earlier. */
const roundPauseMs = 3_000;
const reportTimeoutMs = 5_000;
/** The leader's loops start at most this long after its election. */
const electionSlackMs = 10_000;
/** A leader that has not run for this long, as in a suspend, is like a new one. */
const stallMs = 10_000;

export interface OutageWatchDeps {
  readonly store: Store;
  readonly nodes: Pick<NodeRpc, "request">;
  /** Asks all managers, this one included, about these nodes. Resolves with the responses that arrive in time. */
  readonly askManagers: (nodeIds: readonly string[]) => Promise<GetRenewalsResponse[]>;
  /** The cluster clock. */
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

interface Instant {
  readonly atMs: number;
  readonly monotonicMs: number;
}

/** Probes the hosts of leases while their nodes are down, and starts the restores and failovers. Lives for one term. */
export class OutageWatch {
  readonly #deps: OutageWatchDeps;
  /** The start of the term, or the end of the last stall. */
  #termStart: Instant;
  #ranAt: Instant;
  #stallTimer: Timer | undefined;
  /** By node id: when it was last seen in this term. */
  readonly #seen = new Map<string, Instant>();
  readonly #stop = new AbortController();
  #nextRoundMs = 0;
  /** The last write. A round of probes that is still running at a stop writes nothing. */
  #writing: Promise<unknown> = Promise.resolve();

  constructor(deps: OutageWatchDeps) {
    this.#deps = deps;
    this.#termStart = this.#ago(0);
    this.#ranAt = this.#termStart;
  }

  start(): void {
    this.#watchForStalls();
    void this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#stallTimer?.cancel();
    await Promise.allSettled([this.#writing]);
  }

  /** Records a sign of life of the node's host. */
  recordContact(nodeId: string, agoMs = 0): void {
    const instant = this.#ago(agoMs);
    if (instant.monotonicMs > (this.#seen.get(nodeId) ?? this.#termStart).monotonicMs)
      this.#seen.set(nodeId, instant);
  }

  /** A session counts as contact, also if it ends before its first heartbeat. */
  apply(event: StoreEvent): void {
    if (event.table !== "node") return;
    const { id, status } = event.object;
    if (event.kind === "remove") this.#seen.delete(id);
    else if (status?.state === "READY_NODE" && event.previous?.status?.state !== "READY_NODE")
      this.recordContact(id);
  }

  #watchForStalls(): void {
    this.#checkForStall();
    this.#stallTimer = this.#deps.clock.setTimer(stallMs / 5, () => this.#watchForStalls());
  }

  // A stalled leader keeps its term if the others cannot elect one, but has seen nothing in that time. Only the wall
  // clock shows a suspend, so a step of that clock counts too.
  #checkForStall(): void {
    const [before, now] = [this.#ranAt, this.#ago(0)];
    this.#ranAt = now;
    if (Math.max(now.atMs - before.atMs, now.monotonicMs - before.monotonicMs) < stallMs) return;
    this.#termStart = now;
    this.#seen.clear();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    while (!this.#stop.signal.aborted) {
      try {
        await sleep(clock, tickMs, this.#stop.signal);
        await this.#step();
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "could not update the outages of volumes");
      }
    }
  }

  async #step(): Promise<void> {
    const { store, clock, random } = this.#deps;
    const view = store.view();
    const volumes = [...view.all("volume")];
    const missing = volumes.flatMap((volume) => missingHostOf(view, volume) ?? []);
    missing.push(...leasedTasksOfDownNodes(view).map(({ node }) => node));
    if (missing.length === 0 && !volumes.some(({ outage }) => outage)) return;
    const isNewOrDue = volumes.some(
      (volume) =>
        !volume.outage?.isFenced &&
        !volume.outage?.isAnswering &&
        timestampMs(volume.outage?.dueAt) <= clock.now() &&
        missingHostOf(view, volume),
    );
    if (!isNewOrDue && clock.monotonic() < this.#nextRoundMs) return;
    const observe = await this.#probe(lastOfEach(missing, ({ id }) => id));
    this.#nextRoundMs = clock.monotonic() + roundPauseMs;
    this.#stop.signal.throwIfAborted();
    this.#writing = store.update((tx) => {
      applyObservations(tx, observe, { nowMs: clock.now(), newId: () => newId(random) });
      endExpiredTasks(tx, observe, clock.now());
    });
    await this.#writing;
  }

  async #probe(missing: readonly Node[]): Promise<(nodeId: string) => HostObservation | undefined> {
    if (missing.length === 0) return () => undefined;
    const { store, clock, askManagers } = this.#deps;
    const startMs = clock.monotonic();
    const ids = missing.map(({ id }) => id);
    const askAndRecord = async () => {
      const responses = await askManagers(ids);
      // Dated from the question, so that a slow response does not make an old renewal look like a new one.
      const waitedMs = clock.monotonic() - startMs;
      for (const [id, agoMs] of responses.flatMap((it) => Object.entries(it.renewedAgoMs))) {
        const sinceSeenMs = startMs - (this.#seen.get(id) ?? this.#termStart).monotonicMs;
        if (agoMs + tickMs < sinceSeenMs) this.recordContact(id, agoMs + waitedMs);
      }
      return responses;
    };
    const [witnessed, managers] = await Promise.all([this.#askWitnesses(missing), askAndRecord()]);
    this.#checkForStall();
    // `hostAnswers` adds the probes over overlay networks.
    const answering = ids.filter(
      (id) => witnessed?.reached.has(id) || store.view().get("node", id)?.status?.hostAnswers,
    );
    for (const id of answering) this.recordContact(id);
    // After an earlier leader, a host may have served again.
    const ledForMsMax = clock.monotonic() - this.#termStart.monotonicMs + electionSlackMs;
    const downtimes = new Map(
      managers.flatMap(({ nodeId, downtime }) =>
        downtime && downtime.ledForMs <= ledForMsMax ? [[nodeId, downtime] as const] : [],
      ),
    );
    return (nodeId) => {
      if (witnessed === undefined || !ids.includes(nodeId)) return undefined;
      const seen = this.#seen.get(nodeId);
      return {
        termStartMs: this.#termStart.atMs,
        downtimes,
        clockOffsetMs: witnessed.clockOffsetMs,
        seenAtMs: seen?.atMs,
        silentMs: startMs - (seen ?? this.#termStart).monotonicMs,
        isAnswering: answering.includes(nodeId),
        managerSilenceMs: new Map(
          managers.map((it) => [it.nodeId, it.renewedAgoMs[nodeId] ?? it.runningMs]),
        ),
      };
    };
  }

  // The hosts that any node reaches, and what time the nodes have. Undefined if no node has reported.
  async #askWitnesses(missing: readonly Node[]) {
    const { store, nodes, clock, random } = this.#deps;
    const askedAtMs = clock.now();
    const connected = [...store.view().all("node")].filter(
      ({ status }) => status?.state === "READY_NODE",
    );
    const hosts = missing.map((node) => ({
      nodeId: node.id,
      addresses: addressesToTry(node, connected),
    }));
    const id = newId(random);
    const reports = await nodes.request(
      { kind: "witness", id, timeoutMs: reportTimeoutMs },
      connected.map((witness) => [witness.id, { id, hosts }]),
    );
    if (reports.size === 0) return undefined;
    const offsets = [...reports]
      .map(([nodeId, { clockMs }]) => clockMs - clockAheadMs(store.view(), nodeId) - askedAtMs)
      .sort((a, b) => a - b);
    return {
      reached: new Set([...reports.values()].flatMap(({ answeringNodeIds }) => answeringNodeIds)),
      // Of two medians, the later one is safe.
      clockOffsetMs: offsets[Math.floor(offsets.length / 2)] ?? 0,
    };
  }

  #ago(ms: number): Instant {
    const { clock } = this.#deps;
    return { atMs: Math.floor(clock.now() - ms), monotonicMs: clock.monotonic() - ms };
  }
}
