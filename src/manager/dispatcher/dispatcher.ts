import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { outdatedVersionOf } from "../../base/version-skew.ts";
import type { AssignmentsMessageInput } from "../../gen/skep/AssignmentsMessage.ts";
import type { AssignmentsRequest } from "../../gen/skep/AssignmentsRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { CheckpointResponse } from "../../gen/skep/CheckpointResponse.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { NodeReport } from "../../gen/skep/NodeReport.ts";
import type { Peer } from "../../gen/skep/Peer.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import type { StreamedHeartbeat } from "../../gen/skep/StreamedHeartbeat.ts";
import type { TaskStatusUpdate } from "../../gen/skep/TaskStatusUpdate.ts";
import { isAhead } from "../../model/node-history.ts";
import type { HostWatches } from "../../rpc/host-watch.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { changeNode, withState } from "../common/change-node.ts";
import { noLongerLeader } from "../common/not-leader.ts";
import { demoteIfTooOld } from "../features/manager-role.ts";
import { AssignmentFeed } from "./assignment-feed.ts";
import type { AssignmentPart } from "./assignment-index.ts";
import { CloneDetector } from "./clone-detector.ts";
import { nextBeatMs } from "./heartbeats.ts";
import { advanceCheckpoint, checkHistory, withCheckedHistory } from "./history-check.ts";
import { MissingHosts, type NodeContact } from "./hosts/missing-hosts.ts";
import { NetworkAttacher } from "./network-attacher.ts";
import { NodeLiveness } from "./node-liveness.ts";
import { NodeRpc } from "./node-rpc.ts";
import {
  afterLeaderChange,
  afterRegistration,
  leaveMessage,
  withRestartTime,
} from "./node-states.ts";
import { refuseOutdatedNode } from "./outdated-nodes.ts";
import { withRecordedPaths } from "./path-reports.ts";
import type { AttachmentRequest } from "./plan-attachment.ts";
import { ProbeCommands } from "./probe-commands.ts";
import { RelayWorkers } from "./relay-workers.ts";
import { baseSessionMessage } from "./session-message.ts";
import type { SessionPart } from "./session-part.ts";
import { SessionRateLimit } from "./session-rate-limit.ts";
import { type Session, Sessions } from "./sessions.ts";
import { StatusIntake } from "./status-intake.ts";

export interface DispatcherDeps {
  readonly store: Store;
  /** The id of this manager. */
  readonly nodeId: string;
  /** The managers that nodes can connect to. */
  readonly peers: () => readonly Peer[];
  /** Monitors host reachability. Without it, the leader relies on probes by other nodes. */
  readonly hosts?: HostWatches;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

interface Registration {
  readonly description: NodeDescription | null;
  readonly address: string;
  readonly checkpoint?: number | undefined;
}

/**
 * The leader's side of all agents: it handles sessions and heartbeats, sends assignments, and receives task statuses.
 * It exists for one term of leadership.
 */
export class Dispatcher {
  readonly sessions = new Sessions();
  readonly probeCommands: ProbeCommands;
  readonly nodes: NodeRpc;
  readonly cloneDetector: CloneDetector;
  readonly #deps: DispatcherDeps;
  readonly #log: Logger;
  readonly #liveness: NodeLiveness;
  readonly #sessionLimit: SessionRateLimit;
  readonly #feed: AssignmentFeed;
  readonly #missingHosts: MissingHosts;
  readonly #intake: StatusIntake;
  readonly #attacher: NetworkAttacher;
  readonly #relays = new RelayWorkers();
  #unsubscribe: () => void = () => {};
  #parts: readonly SessionPart[] = [];
  #stopped = false;

  constructor(deps: DispatcherDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "dispatcher" });
    this.#feed = new AssignmentFeed(deps, (nodeId) => this.#missingHosts.mayBeAlive(nodeId));
    this.#intake = new StatusIntake({ ...deps, parts: () => this.#parts });
    this.#attacher = new NetworkAttacher(deps);
    const wakeSession = (nodeId: string): void => this.sessions.wake(nodeId);
    this.nodes = new NodeRpc(deps.clock, wakeSession);
    this.probeCommands = new ProbeCommands(this.nodes, deps.random);
    this.cloneDetector = new CloneDetector({ ...deps, log: this.#log }, (nodeId) => {
      this.#liveness.beat(nodeId); // Either the original node or its clone is alive.
      wakeSession(nodeId);
    });
    this.#missingHosts = new MissingHosts({
      ...deps,
      log: this.#log,
      wakeSession,
      isConnected: (nodeId) => this.cloneDetector.isConnected(nodeId),
      onContact: () => this.#notifyContactChange(),
    });
    this.#sessionLimit = new SessionRateLimit(deps.clock);
    this.#liveness = new NodeLiveness({
      ...deps,
      log: this.#log,
      missing: this.#missingHosts,
      onOverdue: (nodeId) =>
        this.sessions.end(nodeId, new ClusterError("DEADLINE_EXCEEDED", "heartbeat failure")),
    });
  }

  /** Starts the dispatcher. Nodes that were up count as unknown until they open a session. */
  async start(
    parts: readonly SessionPart[] = [],
    assignmentParts: readonly AssignmentPart[] = [],
  ): Promise<void> {
    this.#parts = parts;
    const { store } = this.#deps;
    const feedStarted = this.#feed.start(assignmentParts);
    this.#missingHosts.start();
    this.#relays.fill(store.view());
    this.#unsubscribe = store.subscribe((events) => this.#apply(events));
    const nodes = [...store.view().all("node")].filter(({ status }) => status?.state !== "DOWN");
    for (const { id } of nodes) this.#liveness.expect(id);
    await store.batch(
      nodes.map(({ id }) => (tx) => {
        if (!this.sessions.has(id)) changeNode(tx, id, afterLeaderChange);
      }),
    );
    await feedStarted;
  }

  /** Ends all sessions, so that agents connect to the new leader. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe();
    this.#liveness.stop();
    this.#missingHosts.stop();
    this.sessions.endAll(noLongerLeader());
    this.#feed.stop();
    await this.#intake.stop();
  }

  contactOf(nodeId: string): NodeContact {
    return this.#missingHosts.contactOf(nodeId);
  }

  /** Monitors the node's host through the TCP connection of its session, identified by the remote "ip:port". */
  watchHost(nodeId: string, remoteAddress: string): void {
    this.#missingHosts.watch(nodeId, remoteAddress);
  }

  /** Serves a session stream until the node disconnects, opens a newer session, or the leadership ends. */
  async session(
    nodeId: string,
    request: Registration,
    write: (message: SessionMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const session = await this.#open(nodeId, request);
    const closed = AbortSignal.any([signal, session.ended.signal]);
    this.cloneDetector.trackSession(
      nodeId,
      { sessionId: session.id, address: request.address },
      closed,
    );
    this.#notifyContactChange();
    let last: SessionMessageInput | undefined;
    while (!closed.aborted) {
      const message = this.#sessionMessage(session);
      if (!isDeepStrictEqual(message, last)) await write(message);
      last = message;
      await session.wakeup.wait(closed);
    }
    // A broken stream does not mean that the node is down. Its heartbeats decide that.
    if (session.ended.signal.aborted) throw session.ended.signal.reason;
    this.#missingHosts.onDisconnected(nodeId);
  }

  /** Records a heartbeat and returns when the next one is due, in milliseconds. */
  heartbeat(nodeId: string, sessionId: string, beat: Partial<StreamedHeartbeat> = {}): number {
    const periodMs = this.#recordActivity(nodeId, sessionId);
    for (const part of this.#parts) part.onHeartbeat?.(nodeId, beat);
    return nextBeatMs(periodMs, this.#deps.random);
  }

  report(nodeId: string, report: NodeReport): void {
    this.nodes.report(nodeId, report);
    for (const part of this.#parts) part.onReport?.(nodeId, report);
  }

  /**
   * Handles a node that reports its departure, or that its machine has shut down. It counts as down immediately, not
   * only after missed heartbeats.
   */
  async handleNodeLeave(nodeId: string, sessionId: string, leftSwarm = false): Promise<void> {
    this.sessions.check(nodeId, sessionId);
    await this.#deps.store.update((tx) => {
      changeNode(tx, nodeId, (node) => withState(node, "DOWN", leaveMessage(node, leftSwarm)));
    });
    this.#liveness.onLeft(nodeId);
    this.#missingHosts.forget(nodeId);
    this.sessions.end(nodeId, new ClusterError("CANCELLED", "the node has left the swarm"));
    this.#log.info({ nodeId }, "node has left");
  }

  async updateTaskStatus(
    nodeId: string,
    sessionId: string,
    updates: readonly TaskStatusUpdate[],
  ): Promise<void> {
    this.#recordActivity(nodeId, sessionId);
    await this.#intake.submit(nodeId, updates);
  }

  async updateDescription(
    nodeId: string,
    sessionId: string,
    description: NodeDescription | null,
  ): Promise<void> {
    this.#recordActivity(nodeId, sessionId);
    if (description === null) return;
    // `answering` lists the missing nodes whose hosts still respond to this node's probes.
    this.#missingHosts.recordWitnessReport(nodeId, description.dataPaths?.answering);
    await this.#deps.store.update((tx) => {
      changeNode(tx, nodeId, (node) => this.#withDescription(node, description));
    });
  }

  /** Streams the node's assignments until its session ends. */
  async assignments(
    nodeId: string,
    { sessionId }: Pick<AssignmentsRequest, "sessionId">,
    write: (message: AssignmentsMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { ended } = this.sessions.check(nodeId, sessionId);
    await this.#feed.run(nodeId, write, AbortSignal.any([signal, ended.signal]));
    if (ended.signal.aborted) throw ended.signal.reason;
  }

  acknowledge(nodeId: string, sessionId: string, resultsIn: string): void {
    this.#recordActivity(nodeId, sessionId);
    this.#feed.acknowledge(nodeId, resultsIn);
  }

  async checkpoint(nodeId: string, sessionId: string): Promise<CheckpointResponse> {
    this.#recordActivity(nodeId, sessionId);
    const covers = this.#feed.sequenceOf(nodeId);
    const checkpoint = await this.#deps.store.update((tx) => advanceCheckpoint(tx, nodeId));
    return { checkpoint, covers };
  }

  /** Attaches a standalone container of the node to an overlay network. */
  async attachNetwork(
    nodeId: string,
    sessionId: string,
    request: AttachmentRequest,
  ): Promise<AttachNetworkResponse> {
    this.sessions.check(nodeId, sessionId);
    return await this.#attacher.attach(nodeId, request);
  }

  async #open(nodeId: string, request: Registration): Promise<Session> {
    const { description, address, checkpoint = 0 } = request;
    const { store, random, clock } = this.#deps;
    if (checkpoint > 0) await checkHistory(store, nodeId, checkpoint);
    if (this.#stopped) throw noLongerLeader();
    // Only known nodes are rate-limited, which bounds the limiter's memory.
    if (store.view().get("node", nodeId) !== undefined && !this.#sessionLimit.allow(nodeId)) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `node ${nodeId} opens sessions too often; try again in a few seconds`,
      );
    }
    const version = outdatedVersionOf(description?.engine?.engineVersion);
    if (description && version) throw await refuseOutdatedNode(store, nodeId, description, version);
    const session = this.sessions.open(nodeId, newId(random));
    this.#liveness.beat(nodeId);
    // Write even if nothing changes, as a form of fencing: the write fails on a deposed leader, so the node never gets
    // stale tasks. It also conflicts with a concurrent write that marks the node as down.
    const isKnown = await store.update((tx) => {
      const node = tx.get("node", nodeId);
      if (node === undefined) return false;
      const described = this.#withDescription(
        withRestartTime(withCheckedHistory(node, checkpoint, tx.index), description, clock.now()),
        description,
      );
      const ready = afterRegistration(described, address, clock.now());
      tx.update("node", demoteIfTooOld(tx.cluster(), ready));
      return true;
    });
    if (!isKnown) {
      this.sessions.end(nodeId, nodeRemovedError(nodeId));
      throw nodeRemovedError(nodeId);
    }
    this.#missingHosts.recordWitnessReport(nodeId, description?.dataPaths?.answering);
    this.#liveness.onRegistered(nodeId);
    this.#log.info({ nodeId, address }, "node registered");
    return session;
  }

  #withDescription(node: Node, description: NodeDescription | null): Node {
    const { store, clock } = this.#deps;
    if (description === null) return node;
    const recorded = withRecordedPaths(
      { view: store.view(), nowMs: clock.now() },
      node,
      description,
    );
    const part = this.#parts.find(({ describe }) => describe);
    return part?.describe?.(node, recorded) ?? { ...node, description: recorded };
  }

  #notifyContactChange(): void {
    for (const part of this.#parts) part.onContact?.();
  }

  #sessionMessage({ id, nodeId }: Session): SessionMessageInput {
    const view = this.#deps.store.view();
    return Object.assign(
      { sessionId: id, orders: this.nodes.commandsFor(nodeId) },
      baseSessionMessage(view, nodeId, this.#deps.peers()),
      this.#missingHosts.probeRequestFor(nodeId),
      this.#missingHosts.absentNodesField(),
      this.#relays.fieldFor(nodeId),
      this.cloneDetector.sessionFieldsFor(nodeId),
      ...this.#parts.map((part) => part.messageFor?.(nodeId)),
    );
  }

  /** Counts any RPC as a heartbeat, since a busy node may fall behind on real ones. Returns the heartbeat period. */
  #recordActivity(nodeId: string, sessionId: string): number {
    this.sessions.check(nodeId, sessionId);
    return this.#liveness.beat(nodeId);
  }

  #apply(events: readonly StoreEvent[]): void {
    for (const part of this.#parts) part.onEvents?.(events);
    for (const event of events) {
      this.#missingHosts.apply(event);
      const hasOtherRelays = this.#relays.apply(event, this.#deps.store.view());
      if (event.table === "cluster" || hasOtherRelays) this.sessions.wakeAll();
      if (event.table !== "node") continue;
      const { id } = event.object;
      if (event.kind === "remove") {
        this.#liveness.forget(id);
        this.#sessionLimit.forget(id);
        this.sessions.end(id, nodeRemovedError(id));
      } else if (event.kind === "create" || (isAhead(event.previous) && !this.sessions.has(id))) {
        // The node has just received its certificate, or may have been released from a hold.
        this.#liveness.expect(id);
      } else {
        this.sessions.wake(id);
      }
    }
  }
}

function nodeRemovedError(nodeId: string): ClusterError {
  return new ClusterError("PERMISSION_DENIED", `node ${nodeId} was removed from the cluster`);
}
