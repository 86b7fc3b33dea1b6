import { errorMessage } from "../../base/errors.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import { AddressBook } from "../../rpc/discovery/address-book.ts";
import type { Contact, ManagerAddress } from "../../rpc/discovery/announcement.ts";
import {
  type DiscoveryDeps,
  DiscoveryLoop,
  type DiscoveryState,
} from "../../rpc/discovery/discovery-loop.ts";
import {
  type AnnouncementHandler,
  serveDiscovery,
} from "../../rpc/discovery/exchange-announcements.ts";
import type { RpcServer } from "../../rpc/server/rpc-server.ts";
import type { Store } from "../../store/store.ts";
import type { Worker } from "../../worker/worker.ts";
import { storedManagers } from "../state/member-file.ts";
import type { SwarmMember } from "../state/swarm-view.ts";
import { discoveryStateOf } from "./discovery-state.ts";
import type { MemberRecord } from "./member-record.ts";

export interface NodeDiscoveryDeps
  extends Pick<DiscoveryDeps, "contact" | "clock" | "random" | "log"> {
  readonly node: Pick<SwarmMember, "isLocked" | "raftStatus"> & {
    manager(): { readonly store: Pick<Store, "view"> } | undefined;
    worker():
      | (Pick<Worker, "hasSession" | "assigned"> & Partial<Pick<Worker, "historyConflict">>)
      | undefined;
  };
  readonly record: Pick<MemberRecord, "state" | "change">;
  readonly isRefused: () => boolean;
  readonly stopping: AbortSignal;
}

/** Keeps a node's list of managers, runs discovery for it, and stores the addresses in use (decision 0074). */
export class NodeDiscovery {
  readonly book: AddressBook;
  readonly #deps: NodeDiscoveryDeps;
  readonly #loop: DiscoveryLoop;
  /** The managers as the leader has last sent them, or as they were stored. */
  #recorded: readonly ManagerAddress[];

  constructor(deps: NodeDiscoveryDeps) {
    const { record, stopping } = deps;
    const { nodeId } = record.state;
    this.#deps = deps;
    this.#recorded = storedManagers(record.state);
    this.book = new AddressBook(() => ({ nodeId, address: record.state.advertiseAddress }));
    this.book.onChange(() => this.#saveInBackground());
    this.#loop = new DiscoveryLoop({
      ...deps,
      nodeId,
      book: this.book,
      state: () => this.#state(),
      log: deps.log.child({ module: "discovery" }),
    });
    stopping.addEventListener("abort", () => this.#loop.stop());
  }

  /** Must be called once the node listens, because other nodes verify its address by connecting to it. */
  start(): void {
    this.#loop.start();
  }

  /** Starts a round of discovery soon. */
  wake(): void {
    this.#loop.wake();
  }

  /** Replies to the announcement of another node. */
  get handle(): AnnouncementHandler {
    return this.#loop.handle;
  }

  serve(server: RpcServer): void {
    serveDiscovery(server, this.handle, this.#deps.clock);
  }

  /** The managers at the addresses that this node uses for them. */
  managers(): ManagerAddress[] {
    return this.#recorded.map((one) => ({ nodeId: one.nodeId, address: this.book.resolve(one) }));
  }

  onSession(message: SessionMessage): void {
    const managers = message.managers.flatMap(({ peer }) => peer ?? []);
    if (managers.length === 0) return;
    this.#recorded = managers;
    this.#saveInBackground();
  }

  /** See `DiscoveryLoop.twin`. */
  get twin(): string | undefined {
    return this.#loop.twin;
  }

  /** Must be called when the node's advertised address has changed. */
  onMoved(): void {
    this.book.notify();
    this.#loop.announceMove();
  }

  /** Replaces the list with unverified "host:port" addresses, until a leader sends its own. */
  async replaceManagers(addresses: readonly string[]): Promise<void> {
    this.#recorded = addresses.map((address) => ({ nodeId: "", address }));
    await this.#save();
  }

  /**
   * Runs a round of discovery with "host:port" addresses that a user has given, and resolves with the nodes there. A
   * node without a session also adds managers that it did not know, which it never does by itself.
   */
  async contact(addresses: readonly string[]): Promise<Contact[]> {
    const { node, record } = this.#deps;
    const contacts = (await this.#loop.search(addresses)).filter(
      ({ nodeId, address }) => addresses.includes(address) && nodeId !== record.state.nodeId,
    );
    const unknown = contacts.filter(
      ({ nodeId, role }) => role === "manager" && !this.#recorded.some((m) => m.nodeId === nodeId),
    );
    if (node.worker()?.hasSession !== true) this.#recorded = [...unknown, ...this.#recorded];
    await this.#save();
    return contacts;
  }

  #state(): DiscoveryState | undefined {
    const { node, record, isRefused } = this.#deps;
    const worker = node.worker();
    if (node.isLocked || isRefused() || worker === undefined) return undefined;
    const [raft, view] = [node.raftStatus(), node.manager()?.store.view()];
    // A manager has all addresses in its store, and a worker with a session needs none.
    const endpoints = view || worker.hasSession ? [] : [...worker.assigned().endpoint.values()];
    return discoveryStateOf({
      nodeId: record.state.nodeId,
      movedFrom: record.state.movedFrom,
      hasSession: worker.hasSession,
      managers: this.#recorded,
      dataPathAddresses: endpoints.map(({ dataPathAddress }) => dataPathAddress),
      outdated: worker.historyConflict?.addresses ?? [],
      manager: raft &&
        view && {
          hasLeader: raft.leaderId !== 0,
          members: raft.recordedMembers,
          nodes: [...view.all("node")],
        },
    });
  }

  #saveInBackground(): void {
    this.#save().catch((error: unknown) => {
      const err = errorMessage(error);
      this.#deps.log.warn({ err }, "could not store the addresses of the managers");
    });
  }

  async #save(): Promise<void> {
    const { record, stopping } = this.#deps;
    const knownManagers = this.managers();
    const isStored = JSON.stringify(knownManagers) === JSON.stringify(storedManagers(record.state));
    if (isStored || stopping.aborted) return;
    const managers = knownManagers.map(({ address }) => address);
    await record.change({ knownManagers, managers });
  }
}
