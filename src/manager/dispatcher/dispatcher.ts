import { isDeepStrictEqual } from "node:util";
import { anySignal } from "../../base/async/any-signal.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { AssignmentsMessageInput } from "../../gen/skep/AssignmentsMessage.ts";
import type { AssignmentsRequest } from "../../gen/skep/AssignmentsRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Peer } from "../../gen/skep/Peer.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import type { TaskStatusUpdate } from "../../gen/skep/TaskStatusUpdate.ts";
import { NodeClocks } from "../../platform/manager/clocks/node-clocks.ts";
import { PathQuestions } from "../../platform/manager/data/volumes/path-questions.ts";
import { ExecRelay } from "../../platform/manager/exec/exec-relay.ts";
import { hookRunner } from "../../platform/manager/exec/one-off/hooks.ts";
import { OneOffs } from "../../platform/manager/exec/one-off/one-offs.ts";
import { AddressLoop } from "../../platform/manager/floating/address-loop.ts";
import { Holdings } from "../../platform/manager/images/holdings.ts";
import { described } from "../../platform/manager/images/tag-records.ts";
import { ClusterMetrics } from "../../platform/manager/monitoring/metrics/cluster-metrics.ts";
import type { HostWatches } from "../../rpc/host-watch.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { changeNode, withState } from "../common/change-node.ts";
import { servicesWithNews } from "../common/upcoming-images.ts";
import { demotedIfTooOld } from "../features/manager-role.ts";
import { AssignmentFeed } from "./assignment-feed.ts";
import { nextBeatMs } from "./heartbeats.ts";
import { MissingHosts } from "./hosts/missing-hosts.ts";
import { NetworkAttacher } from "./network-attacher.ts";
import { NodeLiveness } from "./node-liveness.ts";
import { NodeRpc } from "./node-rpc.ts";
import { afterLeaderChange, leaveMessage, registered } from "./node-states.ts";
import { orderFields } from "./older-versions/orders.ts";
import { withRecordedPaths } from "./path-reports.ts";
import type { AttachmentRequest } from "./plan-attachment.ts";
import { ProbeOrders } from "./probe-orders.ts";
import { RollCalls } from "./roll-calls.ts";
import { sessionFacts } from "./session-message.ts";
import { SessionRateLimit } from "./session-rate-limit.ts";
import { StatusIntake } from "./status-intake.ts";
import { Wakeup } from "./wakeup.ts";

export interface DispatcherDeps {
  readonly store: Store;
  /** The id of this manager. */
  readonly nodeId: string;
  /** The managers that nodes can connect to. */
  readonly peers: () => readonly Peer[];
  /** Tells which hosts answer. Without it, only the probes of other nodes can tell. */
  readonly hosts?: HostWatches;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

interface Session {
  readonly id: string;
  readonly nodeId: string;
  readonly ended: AbortController;
  readonly wakeup: Wakeup;
}

/**
 * The leader's side of all agents: it handles sessions and heartbeats, sends assignments, and receives task statuses.
 * It exists for one term of leadership.
 */
export class Dispatcher {
  readonly execRelay: ExecRelay;
  readonly oneOffs: OneOffs;
  readonly floating: AddressLoop;
  readonly probeOrders: ProbeOrders;
  readonly nodes: NodeRpc;
  readonly paths: PathQuestions;
  readonly rollCalls: RollCalls;
  readonly metrics: ClusterMetrics;
  readonly clocks: NodeClocks;
  readonly #deps: DispatcherDeps;
  readonly #log: Logger;
  readonly #sessions = new Map<string, Session>();
  readonly #holdings = new Holdings();
  readonly #liveness: NodeLiveness;
  readonly #sessionLimit: SessionRateLimit;
  readonly #feed: AssignmentFeed;
  readonly #missing: MissingHosts;
  readonly #intake: StatusIntake;
  readonly #attacher: NetworkAttacher;
  #unsubscribe: () => void = () => {};
  #stopped = false;

  constructor(deps: DispatcherDeps) {
    this.#deps = deps;
    this.#log = deps.log.child({ module: "dispatcher" });
    this.#feed = new AssignmentFeed(deps, (nodeId) => this.#missing.mayBeAlive(nodeId));
    this.#intake = new StatusIntake(deps);
    this.#attacher = new NetworkAttacher(deps);
    const wakeSession = (nodeId: string): void => this.#sessions.get(nodeId)?.wakeup.wake();
    this.nodes = new NodeRpc(deps.clock, wakeSession);
    this.probeOrders = new ProbeOrders(this.nodes, deps.random);
    this.paths = new PathQuestions(deps, () => this.peersChanged());
    this.execRelay = new ExecRelay(deps, wakeSession);
    this.oneOffs = new OneOffs(deps, this.execRelay);
    this.rollCalls = new RollCalls({ ...deps, log: this.#log }, (nodeId) => {
      this.#liveness.beat(nodeId); // One of the two machines is alive.
      wakeSession(nodeId);
    });
    this.floating = new AddressLoop({
      ...deps,
      runHook: hookRunner(deps, this.oneOffs),
      wakeSessions: () => this.peersChanged(),
      contactOf: (nodeId) => this.#missing.contactOf(nodeId),
    });
    this.#missing = new MissingHosts({
      ...deps,
      log: this.#log,
      wakeSession,
      isConnected: (nodeId) => this.rollCalls.isConnected(nodeId),
      onContact: () => this.floating.changed(),
    });
    this.clocks = new NodeClocks(deps);
    this.metrics = new ClusterMetrics(deps);
    this.#sessionLimit = new SessionRateLimit(deps.clock);
    this.#liveness = new NodeLiveness({
      ...deps,
      log: this.#log,
      missing: this.#missing,
      onOverdue: (nodeId) =>
        this.#end(nodeId, new ClusterError("DEADLINE_EXCEEDED", "heartbeat failure")),
    });
  }

  /** Starts the dispatcher. Nodes that were up count as unknown until they open a session. */
  async start(): Promise<void> {
    const { store } = this.#deps;
    const fed = this.#feed.start();
    this.#missing.start();
    this.oneOffs.start();
    this.#unsubscribe = store.subscribe((events) => this.#apply(events));
    const nodes = [...store.view().all("node")].filter(({ status }) => status?.state !== "DOWN");
    for (const { id } of nodes) this.#liveness.expect(id);
    await store.batch(
      nodes.map(({ id }) => (tx) => {
        if (!this.#sessions.has(id)) changeNode(tx, id, afterLeaderChange);
      }),
    );
    await fed;
  }

  /** Ends all sessions, so that agents connect to the new leader. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe();
    this.#liveness.stop();
    this.#missing.stop();
    this.metrics.stop();
    this.execRelay.stop();
    this.oneOffs.stop();
    this.floating.stop();
    const reason = new ClusterError("NOT_LEADER", "this manager is no longer the leader");
    for (const { ended } of this.#sessions.values()) ended.abort(reason);
    this.#sessions.clear();
    this.#feed.stop();
    await this.#intake.stop();
  }

  /** Informs all sessions that the list of managers has changed. */
  peersChanged(): void {
    for (const { wakeup } of this.#sessions.values()) wakeup.wake();
  }

  /** Watches the node's host through its connection from "ip:port", on which it opens a session. */
  watchHost(nodeId: string, remoteAddress: string): void {
    this.#missing.watch(nodeId, remoteAddress);
  }

  /** Serves a session stream until the node disconnects, opens a newer session, or the leadership ends. */
  async session(
    nodeId: string,
    request: { readonly description: NodeDescription | null; readonly address: string },
    write: (message: SessionMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const session = await this.#open(nodeId, request.description, request.address);
    const either = anySignal(signal, session.ended.signal);
    this.rollCalls.hold(nodeId, { sessionId: session.id, address: request.address }, either);
    this.floating.changed();
    let last: SessionMessageInput | undefined;
    while (!either.aborted) {
      const message = this.#sessionMessage(session);
      if (!isDeepStrictEqual(message, last)) await write(message);
      last = message;
      await session.wakeup.wait(either);
    }
    // A broken stream does not mean that the node is down. Its heartbeats decide that.
    if (session.ended.signal.aborted) throw session.ended.signal.reason;
    this.#missing.disconnected(nodeId);
  }

  /** Records a heartbeat and returns when the next one is due, in milliseconds. */
  heartbeat(nodeId: string, sessionId: string): number {
    return nextBeatMs(this.#heard(nodeId, sessionId), this.#deps.random);
  }

  /**
   * Handles a node that reports its departure, or that its machine has shut down. It counts as down immediately, not
   * only after missed heartbeats.
   */
  async left(nodeId: string, sessionId: string): Promise<void> {
    this.#check(nodeId, sessionId);
    await this.#deps.store.update((tx) => {
      changeNode(tx, nodeId, (node) => withState(node, "DOWN", leaveMessage(node)));
    });
    this.#liveness.left(nodeId);
    this.#missing.forget(nodeId);
    this.#end(nodeId, new ClusterError("CANCELLED", "the node has left the swarm"));
    this.#log.info({ nodeId }, "node has left");
  }

  async updateTaskStatus(
    nodeId: string,
    sessionId: string,
    updates: readonly TaskStatusUpdate[],
  ): Promise<void> {
    this.#heard(nodeId, sessionId);
    await this.#intake.take(nodeId, updates);
  }

  async updateDescription(
    nodeId: string,
    sessionId: string,
    description: NodeDescription | null,
  ): Promise<void> {
    this.#heard(nodeId, sessionId);
    if (description === null) return;
    this.#missing.hear(nodeId, description.dataPaths?.answering);
    await this.#deps.store.update((tx) => {
      changeNode(tx, nodeId, (node) => this.#described(node, description));
    });
  }

  /** See AssignmentFeed. */
  async assignments(
    nodeId: string,
    { sessionId, takesParts }: Pick<AssignmentsRequest, "sessionId" | "takesParts">,
    write: (message: AssignmentsMessageInput) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { ended } = this.#check(nodeId, sessionId);
    await this.#feed.run(nodeId, takesParts, write, anySignal(signal, ended.signal));
    if (ended.signal.aborted) throw ended.signal.reason;
  }

  acknowledge(nodeId: string, sessionId: string, resultsIn: string): void {
    this.#heard(nodeId, sessionId);
    this.#feed.acknowledge(nodeId, resultsIn);
  }

  /** See NetworkAttacher. */
  async attachNetwork(
    nodeId: string,
    sessionId: string,
    request: AttachmentRequest,
  ): Promise<AttachNetworkResponse> {
    this.#check(nodeId, sessionId);
    return await this.#attacher.attach(nodeId, request);
  }

  async #open(
    nodeId: string,
    description: NodeDescription | null,
    address: string,
  ): Promise<Session> {
    if (this.#stopped) throw new ClusterError("NOT_LEADER", "this manager is no longer the leader");
    const { store, random, clock } = this.#deps;
    // Only known nodes are counted, which limits the memory for it.
    if (store.view().get("node", nodeId) !== undefined && !this.#sessionLimit.allow(nodeId)) {
      throw new ClusterError(
        "RESOURCE_EXHAUSTED",
        `node ${nodeId} opens sessions too often; try again in a few seconds`,
      );
    }
    const session = {
      id: newId(random),
      nodeId,
      ended: new AbortController(),
      wakeup: new Wakeup(),
    };
    const before = this.#sessions.get(nodeId);
    this.#sessions.set(nodeId, session);
    before?.ended.abort(new ClusterError("ABORTED", "the node has opened a newer session"));
    this.#liveness.beat(nodeId);
    // This writes even if nothing changes. The write fails if this manager is no longer the leader without knowing it,
    // so the node does not get outdated tasks. It also conflicts with a concurrent write that marks the node as down.
    const isKnown = await store.update((tx) => {
      const node = tx.get("node", nodeId);
      if (node === undefined) return false;
      tx.update(
        "node",
        demotedIfTooOld(
          tx.cluster(),
          registered(this.#described(node, description), address, clock.now()),
        ),
      );
      return true;
    });
    if (!isKnown) {
      this.#end(nodeId, removed(nodeId));
      throw removed(nodeId);
    }
    this.#missing.hear(nodeId, description?.dataPaths?.answering);
    this.#liveness.registered(nodeId);
    this.#log.info({ nodeId, address }, "node registered");
    return session;
  }

  #described(node: Node, description: NodeDescription | null): Node {
    const { store, clock } = this.#deps;
    const context = { view: store.view(), holdings: this.#holdings, nowMs: clock.now() };
    return description === null
      ? node
      : described(context, node, withRecordedPaths(context, node, description));
  }

  #sessionMessage(session: Session): SessionMessageInput {
    return {
      sessionId: session.id,
      ...sessionFacts(this.#deps.store.view(), session.nodeId, this.#deps.peers()),
      ...this.#missing.questionFor(session.nodeId),
      ...this.#missing.absence(),
      ...orderFields(
        this.#deps.store.view().get("node", session.nodeId),
        this.nodes.ordersFor(session.nodeId),
      ),
      ...this.paths.question(),
      ...this.floating.ordersFor(session.nodeId),
      ...this.execRelay.offersFor(session.nodeId),
      ...this.rollCalls.questionFor(session.nodeId),
    };
  }

  /** Any report shows that a node is alive, even if it is too busy for its heartbeats. Returns their period. */
  #heard(nodeId: string, sessionId: string): number {
    this.#check(nodeId, sessionId);
    return this.#liveness.beat(nodeId);
  }

  #check(nodeId: string, sessionId: string): Session {
    const session = this.#sessions.get(nodeId);
    if (session === undefined || session.id !== sessionId) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `node ${nodeId} does not have this session; open a new one`,
      );
    }
    return session;
  }

  #apply(events: readonly StoreEvent[]): void {
    if (events.some(({ table }) => table === "cluster" || table === "node"))
      this.floating.changed();
    for (const event of events) {
      this.#missing.apply(event);
      this.metrics.apply(event);
      this.paths.apply(event);
      if (event.table === "cluster") this.peersChanged();
      for (const serviceId of servicesWithNews(event)) this.#announceImages(serviceId);
      if (event.table !== "node") continue;
      const { id } = event.object;
      if (event.kind === "remove") {
        this.#liveness.forget(id);
        this.#sessionLimit.forget(id);
        this.#end(id, removed(id));
      } else if (event.kind === "create") {
        // The node has just received its certificate.
        this.#liveness.expect(id);
      } else {
        this.#sessions.get(id)?.wakeup.wake();
      }
    }
  }

  #announceImages(serviceId: string): void {
    for (const { nodeId } of this.#deps.store.view().tasksOfService(serviceId)) {
      this.#sessions.get(nodeId)?.wakeup.wake();
    }
  }

  #end(nodeId: string, reason: ClusterError): void {
    this.#sessions.get(nodeId)?.ended.abort(reason);
    this.#sessions.delete(nodeId);
  }
}

function removed(nodeId: string): ClusterError {
  return new ClusterError("PERMISSION_DENIED", `node ${nodeId} was removed from the cluster`);
}
