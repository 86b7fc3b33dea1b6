import { isDeepStrictEqual } from "node:util";
import { slowdownOf } from "../../../base/async/slowdown.ts";
import { setStarvationAwareTimer } from "../../../base/async/starvation-aware-timer.ts";
import type { Clock, Timer } from "../../../base/clock.ts";
import type { Logger } from "../../../base/log.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Peer } from "../../../gen/skep/Peer.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { mayStillRun } from "../../../model/may-still-run.ts";
import { isServing } from "../../../model/networks/endpoint-assignments.ts";
import { reportedPathsMax } from "../../../model/networks/path-verdicts.ts";
import type { HostWatch, HostWatches } from "../../../rpc/host-watch.ts";
import type { StoreEvent } from "../../../store/objects.ts";
import type { Store } from "../../../store/store.ts";
import { changeNode } from "../../common/change-node.ts";
import { withHostAnswers } from "../node-states.ts";
import {
  addressesToTry,
  type HostEvidence,
  isAnswering,
  isGone,
  needsWitnesses,
  nextEvidence,
  roundMs,
} from "./host-evidence.ts";
import { SessionWatches } from "./session-watches.ts";

/** Time is counted in ticks of this length, so that a stall of this process is not mistaken for a silent host. */
const stepMs = 200;
/** Maximum number of witnesses: connected nodes that probe missing hosts on the leader's behalf. */
const witnessesMax = 50;
/** Maximum number of dead hosts to keep probing. The remaining capacity is for hosts that go missing later. */
const deadHostsMax = reportedPathsMax / 2;
/** Nodes that were partitioned together are expected to reconnect within this time of each other. */
const reconnectWindowMs = 10_000;

export interface MissingHostsDeps {
  readonly store: Store;
  readonly nodeId: string;
  readonly peers: () => readonly Peer[];
  readonly hosts?: HostWatches;
  readonly isConnected: (nodeId: string) => boolean;
  readonly wakeSession: (nodeId: string) => void;
  /** Called when the result of `contactOf` may have changed. */
  readonly onContact: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface MissingHost {
  evidence: HostEvidence;
  /** The leader's TCP connection attempts of the current probe round. */
  attempts: readonly HostWatch[];
  /** Whether the node has missed the removal of a routing mesh backend, so that its rules are stale. */
  isOutdated?: boolean;
  /** Whether `hostAnswers`, the node status flag for a DOWN node with a live host, is being written. */
  isWriting?: boolean;
}

/**
 * Probes the hosts of nodes whose heartbeats are late, to tell a dead machine from a daemon that is only restarting or
 * disconnected while its containers keep running (decision 0034).
 */
export class MissingHosts {
  readonly #deps: MissingHostsDeps;
  readonly #sessions: SessionWatches;
  readonly #lateTimers = new Map<string, Timer>();
  /** The nodes whose heartbeats are late. */
  readonly #late = new Set<string>();
  /** Holds at most `reportedPathsMax` hosts. Any others are treated as unresponsive. */
  readonly #missing = new Map<string, MissingHost>();
  /** By witness: the missing nodes that answer its probes. */
  readonly #reports = new Map<string, readonly string[]>();
  /** The nodes whose hosts respond to no node. Only tracked if the cluster has a floating IP. */
  #silent: readonly string[] = [];
  /** The late nodes whose hosts still respond. */
  #absent: string[] = [];
  #probeRequest = { targets: [] as string[], witnesses: [] as string[] };
  #timer: Timer | undefined;
  /** When a late node last came back. */
  #lastReturnMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(deps: MissingHostsDeps) {
    this.#deps = deps;
    this.#sessions = new SessionWatches(deps.clock);
  }

  start(): void {
    const { store, hosts, peers } = this.#deps;
    for (const { id, status } of store.view().all("node"))
      if (status?.state === "DOWN") this.#late.add(id);
    // Dial the other managers. If the previous leader's host is dead, it never opens a session that could be monitored.
    for (const { nodeId, address } of this.#needsFastDetection ? peers() : [])
      if (nodeId !== this.#deps.nodeId) this.#sessions.set(nodeId, hosts?.connect(address));
    this.#step();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    for (const timer of this.#lateTimers.values()) timer.cancel();
    for (const nodeId of this.#missing.keys()) this.#drop(nodeId);
    this.#sessions.stop();
  }

  /** Watches the node's host through its connection from "ip:port". */
  watch(nodeId: string, remoteAddress: string): void {
    this.#sessions.set(nodeId, this.#deps.hosts?.accepted(remoteAddress));
  }

  /** Marks the node as missing unless this method is called again within `withinMs`. */
  expect(nodeId: string, withinMs: number): void {
    if (this.#isStopped) return;
    if (this.#late.delete(nodeId)) {
      this.#drop(nodeId);
      this.#lastReturnMs = this.#deps.clock.monotonic();
    }
    const host = this.#missing.get(nodeId);
    if (host !== undefined) host.isOutdated = false;
    this.#lateTimers.get(nodeId)?.cancel();
    const timer = setStarvationAwareTimer(this.#deps.clock, withinMs, 1, () => {
      this.#lateTimers.delete(nodeId);
      this.#late.add(nodeId);
      this.#schedule();
    });
    this.#lateTimers.set(nodeId, timer);
  }

  /** Marks the node as missing unless it reconnects within one probe round. */
  onDisconnected(nodeId: string): void {
    if (this.#lateTimers.has(nodeId)) this.expect(nodeId, roundMs);
  }

  /** Records which missing nodes answer a witness's probes. Bypasses the store, which is too slow for floating IPs. */
  recordWitnessReport(nodeId: string, answering: readonly string[] = []): void {
    if (answering.length === 0) this.#reports.delete(nodeId);
    else this.#reports.set(nodeId, answering.slice(0, reportedPathsMax));
  }

  /** Must be called when the node has reported its departure. */
  forget(nodeId: string): void {
    this.#lateTimers.get(nodeId)?.cancel();
    this.#lateTimers.delete(nodeId);
    this.#late.delete(nodeId);
    this.#reports.delete(nodeId);
    this.#sessions.set(nodeId, undefined);
  }

  /** Whether the node is missing, and its host answers. */
  isHostResponding(nodeId: string): boolean {
    const host = this.#missing.get(nodeId);
    return host !== undefined && isAnswering(host.evidence);
  }

  /**
   * Whether the host responds, or any missing node has just reconnected. In the latter case the leader's own link may
   * have been down, and the other nodes may be about to reconnect too.
   */
  mayBeAlive(nodeId: string): boolean {
    return (
      this.isHostResponding(nodeId) ||
      this.#deps.clock.monotonic() - this.#lastReturnMs < reconnectWindowMs
    );
  }

  contactOf(nodeId: string): NodeContact {
    if (this.#silent.includes(nodeId)) return "silent";
    if (this.#deps.isConnected(nodeId)) return "connected";
    return this.#missing.get(nodeId)?.isOutdated ? "outdated" : "disconnected";
  }

  /** The session message field that lists the nodes which this witness should probe. */
  probeRequestFor(nodeId: string): { missingNodes?: string[] } {
    const { targets, witnesses } = this.#probeRequest;
    if (!witnesses.includes(nodeId)) return {};
    return { missingNodes: targets.filter((id) => id !== nodeId) };
  }

  /** The session message field that lists absent nodes: their hosts are alive, but they receive no new assignments. */
  absentNodesField(): { absentNodes?: string[] } {
    return this.#absent.length === 0 ? {} : { absentNodes: this.#absent };
  }

  apply(event: StoreEvent): void {
    if (event.table === "cluster") this.#schedule();
    if (event.table === "node" && event.kind === "remove") this.forget(event.object.id);
    if (event.table !== "task" || this.#missing.size === 0) return;
    if (event.previous && isServing(event.previous) && !isServing(event.object))
      this.#onBackendRemoved(event.object);
  }

  /** With a floating IP, all hosts are monitored: failover cannot wait for heartbeats, and any node may take the IP. */
  get #needsFastDetection(): boolean {
    return Boolean(this.#deps.store.view().cluster()?.floating);
  }

  #onBackendRemoved({ nodeId, networks }: Task): void {
    const view = this.#deps.store.view();
    // If only the daemon of the task's node is down, the backend itself still works.
    if (view.get("node", nodeId)?.status?.hostAnswers) return;
    if (!networks.some(({ networkId }) => view.get("network", networkId)?.spec?.ingress)) return;
    for (const host of this.#missing.values()) host.isOutdated = true;
    this.#deps.onContact();
  }

  #schedule(): void {
    const hasHostsToWatch = () =>
      this.#late.size > 0 || this.#missing.size > 0 || this.#needsFastDetection;
    if (this.#isStopped || !hasHostsToWatch()) return;
    this.#timer ??= this.#deps.clock.setTimer(stepMs * slowdownOf(this.#deps.clock), () => {
      this.#timer = undefined;
      this.#step();
    });
  }

  #step(): void {
    const nodes = this.#findMissing();
    for (const nodeId of this.#missing.keys()) if (!nodes.has(nodeId)) this.#drop(nodeId);
    for (const nodeId of this.#late) if (!nodes.has(nodeId)) this.#late.delete(nodeId);
    const { targets, witnesses } = this.#probeRequest;
    const answeringTargets = new Set(witnesses.flatMap((id) => this.#reports.get(id) ?? []));
    for (const [id, node] of nodes)
      this.#check(node, answeringTargets.has(id) && targets.includes(id));
    this.#updateProbeRequest();
    this.#publishAbsentNodes([...nodes.values()]);
    const silent = this.#needsFastDetection
      ? [...nodes.keys()].filter((id) => this.#isSilent(id))
      : [];
    if (!isDeepStrictEqual(silent, this.#silent)) {
      this.#silent = silent;
      this.#deps.onContact();
    }
    this.#schedule();
  }

  #findMissing(): Map<string, Node> {
    const { store, isConnected, nodeId: ownId } = this.#deps;
    const isInTouch = (id: string) =>
      id === ownId || (isConnected(id) && this.#sessions.stateOf(id) === "answering");
    const nodes = [...this.#late].flatMap((id) => store.view().get("node", id) ?? []);
    for (const node of this.#needsFastDetection ? store.view().all("node") : [])
      if (!isPresumedDead(node) && !isInTouch(node.id)) nodes.push(node);
    // Keep probing a host that is presumed dead for as long as it has tasks, because it may become reachable again.
    const hasTasks = ({ id, description }: Node) =>
      !description?.shuttingDown && store.view().tasksOfNode(id).some(mayStillRun);
    const dead = nodes
      .filter((node) => isPresumedDead(node) && hasTasks(node))
      .slice(0, deadHostsMax);
    const candidates = nodes.filter((node) => !isPresumedDead(node)).concat(dead);
    return new Map(candidates.map((node) => [node.id, node]));
  }

  #check(node: Node, hasAnsweredProbe: boolean): void {
    let host = this.#missing.get(node.id);
    if (host === undefined) {
      if (this.#missing.size >= reportedPathsMax) return;
      host = { evidence: { ageMs: 0 }, attempts: [] };
      this.#missing.set(node.id, host);
    } else {
      const connection = host.attempts.some((attempt) => attempt.state().kind === "answering");
      host.evidence = nextEvidence(host.evidence, stepMs, { connection, probe: hasAnsweredProbe });
      if (connection) endAttempts(host);
    }
    const isNewRound = host.evidence.ageMs % roundMs === 0;
    if (isNewRound) {
      endAttempts(host);
      if (!isPresumedDead(node))
        host.attempts = addressesToTry(node, this.#connectedBesides(node.id)).flatMap(
          (address) => this.#deps.hosts?.connect(address) ?? [],
        );
    }
    if (host.isWriting) return;
    if (isPresumedDead(node) && hasAnsweredProbe) void this.#storeHostAnswers(node.id, host, true);
    if (node.status?.hostAnswers && isGone(host.evidence))
      void this.#storeHostAnswers(node.id, host, false);
  }

  #connectedBesides(nodeId: string): Node[] {
    const { store, isConnected } = this.#deps;
    return [...store.view().all("node")].filter(
      ({ id }) => id !== nodeId && isConnected(id) && !this.#missing.has(id),
    );
  }

  // A host that has never responded may just be firewalled. In that case, rely on the state of its session connection.
  #isSilent(nodeId: string): boolean {
    const evidence = this.#missing.get(nodeId)?.evidence;
    if (evidence !== undefined && evidence.ageMs < roundMs) return false;
    if (evidence?.lastResponseMs === undefined) return this.#sessions.stateOf(nodeId) === "silent";
    return !isAnswering(evidence);
  }

  #updateProbeRequest(): void {
    const { store, isConnected, wakeSession } = this.#deps;
    const targets = [...this.#missing].flatMap(([id, host]) => {
      // A node that is missing before its heartbeat is late was found by fast detection.
      const isUrgent = !this.#late.has(id);
      return needsWitnesses(host.evidence, isUrgent) ? id : [];
    });
    const witnesses: string[] = [];
    for (const { id, description } of targets.length > 0 ? store.view().all("node") : []) {
      const canProbe = Boolean(description?.dataPaths);
      if (canProbe && isConnected(id) && !this.#late.has(id)) witnesses.push(id);
      if (witnesses.length === witnessesMax) break;
    }
    const before = this.#probeRequest;
    this.#probeRequest = { targets, witnesses };
    if (isDeepStrictEqual(before, this.#probeRequest)) return;
    for (const nodeId of [...before.witnesses, ...witnesses]) wakeSession(nodeId);
  }

  #publishAbsentNodes(missing: readonly Node[]): void {
    const absent = missing
      .filter(({ id }) => this.#late.has(id))
      .filter(({ id, status }) => status?.hostAnswers || this.isHostResponding(id))
      .map(({ id }) => id);
    if (isDeepStrictEqual(absent, this.#absent)) return;
    this.#absent = absent;
    for (const { id } of this.#deps.store.view().all("node")) this.#deps.wakeSession(id);
  }

  async #storeHostAnswers(nodeId: string, host: MissingHost, answers: boolean): Promise<void> {
    const { store, log } = this.#deps;
    host.isWriting = true;
    try {
      await store.update((tx) => changeNode(tx, nodeId, (node) => withHostAnswers(node, answers)));
      log.info({ nodeId, answers }, "the host of a node that is down has changed its state");
    } catch (error) {
      log.debug({ err: error, nodeId }, "cannot store now whether a host answers");
    }
    host.isWriting = false;
  }

  #drop(nodeId: string): void {
    const host = this.#missing.get(nodeId);
    if (host !== undefined) endAttempts(host);
    this.#missing.delete(nodeId);
  }
}

function isPresumedDead({ status }: Node): boolean {
  return status?.state === "DOWN" && !status.hostAnswers;
}

function endAttempts(host: MissingHost): void {
  for (const attempt of host.attempts) attempt.stop();
  host.attempts = [];
}

/**
 * A node's connectivity as the leader sees it; not persisted.
 * - "disconnected": no session, but the host still responds, as during a daemon restart.
 * - "outdated": disconnected, and has missed the removal of a backend.
 * - "silent": the host responds to no node.
 */
export type NodeContact = "connected" | "disconnected" | "outdated" | "silent";
