import type { Random } from "../../../src/base/random.ts";
import type { ReceiveOrder } from "../../../src/gen/skep/ReceiveOrder.ts";
import type { TransferReport } from "../../../src/gen/skep/TransferReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import type { SimNetwork } from "../world/sim-network.ts";
import type { Timeline } from "../world/sim-timeline.ts";
import type { Mistake } from "./manager.ts";
import { reachesRepository, repositoryHost, type SimRepository } from "./repository.ts";
import type { SimCopy, VolumeOracle } from "./volume-oracle.ts";

/** What the simulated workers tell the oracle of a run, and what the run asks it. */
export type DataOracle = Pick<
  VolumeOracle,
  "hosts" | "write" | "starting" | "checkInstant" | "check" | "whyUnfinished"
>;

/** A worker, as the source or target of a move. */
export interface TransferNode {
  readonly name: string;
  readonly copies: Set<SimCopy>;
  readonly isFull: boolean;
  find(id: string): SimCopy | undefined;
  /** Undefined while the daemon is down or has no orders yet. */
  ordersOf(name: string): VolumeOrder[] | undefined;
  isQuiet(copy: SimCopy): boolean;
}

export interface TransferSurroundings<N extends TransferNode = TransferNode> {
  readonly timeline: Timeline;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly nodes: ReadonlyMap<string, N>;
  readonly oracle: DataOracle;
  readonly repository: SimRepository;
  readonly mistake: Mistake | undefined;
  /** Is called at each step of a move, a backup and a restore. A node that is not known is "". */
  reached(step: string, source: string, target: string): void;
  count(event: string): void;
}

type Source = Pick<SimCopy, "rows" | "origin"> & { readonly isReady: boolean };

interface Receiving {
  report: TransferReport;
  /** What the source had when the running pass began. */
  passRows: number | undefined;
  lastContactMs: number;
}

/** A target gives up after this time without its source. */
const silenceMaxMs = 20_000;

/** The moves and restores that one process of a simulated daemon receives. A pass brings only what the source had at its beginning. */
export class SimTransfers {
  readonly #node: TransferNode;
  readonly #world: TransferSurroundings;
  #byCopyId = new Map<string, Receiving>();

  constructor(node: TransferNode, world: TransferSurroundings) {
    this.#node = node;
    this.#world = world;
  }

  reports(): TransferReport[] {
    return [...this.#byCopyId.values()].map(({ report }) => report);
  }

  step(orders: readonly VolumeOrder[]): void {
    const before = this.#byCopyId;
    this.#byCopyId = new Map();
    for (const { name, receive } of orders) {
      if (receive === null) continue;
      const known = before.get(receive.copyId);
      const receiving = known?.report.stage === receive.stage ? known : this.#begin(receive);
      this.#byCopyId.set(receive.copyId, receiving);
      const { isDone, failure } = receiving.report;
      if (isDone || failure !== "") continue;
      receiving.report = { ...receiving.report, ...this.#receive(name, receive, receiving) };
    }
  }

  #begin({ transferId, copyId, stage }: ReceiveOrder): Receiving {
    const progress = { isDone: false, copiedBytes: 0, totalBytes: 0, failure: "" };
    const report = { transferId, copyId, stage, ...progress };
    return { report, passRows: undefined, lastContactMs: this.#world.timeline.nowMs };
  }

  #receive(name: string, order: ReceiveOrder, receiving: Receiving): Partial<TransferReport> {
    const { timeline, random, reached, mistake } = this.#world;
    const node = this.#node;
    const { copyId: id, stage } = order;
    const fromNodeId = order.fromNodeId || repositoryHost;
    const movePass = stage === "STAGE_FINAL" ? "last pass" : "first pass";
    const copy = node.find(id) ?? {
      id,
      name,
      state: "COPY_INCOMING",
      isSealed: false,
      rows: 0,
      origin: "",
    };
    if (copy.state === "COPY_ASIDE") return { isDone: true };
    if (node.isFull) return { failure: "no space left on device" };
    node.copies.add(copy);
    const isRestore = order.kind === "TRANSFER_RESTORE";
    const source = isRestore ? this.#snapshot(order) : this.#source(name, order);
    if (source === undefined) {
      receiving.passRows = undefined;
      const isOver = timeline.nowMs - receiving.lastContactMs > silenceMaxMs;
      return isOver ? { failure: `node ${fromNodeId} does not answer` } : {};
    }
    receiving.lastContactMs = timeline.nowMs;
    if (!source.isReady && mistake !== "early last pass") return {};
    const pass = isRestore ? "download" : movePass;
    if (receiving.passRows === undefined) {
      receiving.passRows = source.rows;
      reached(pass, fromNodeId, node.name);
      return {};
    }
    if (random.float() < 0.6) return {};
    copy.rows = receiving.passRows;
    copy.origin = source.origin;
    if (stage === "STAGE_FINAL" || isRestore) copy.state = "COPY_ASIDE";
    reached(`end of the ${pass}`, fromNodeId, node.name);
    return { isDone: true };
  }

  #snapshot({ snapshotId, copyId }: ReceiveOrder): Source | undefined {
    const { network, repository } = this.#world;
    const rows = repository.rowsOf(snapshotId);
    if (rows === undefined || !reachesRepository(network, this.#node.name)) return undefined;
    return { rows, origin: copyId, isReady: true };
  }

  #source(name: string, order: ReceiveOrder): Source | undefined {
    const { network, nodes } = this.#world;
    const [from, to] = [order.fromNodeId, this.#node.name];
    const source = nodes.get(from);
    const send = source?.ordersOf(name)?.find((one) => one.send?.toNodeId === to)?.send;
    const copy = source?.find(send?.copyId ?? "");
    if (!network.works(from, to) || !network.works(to, from)) return undefined;
    if (!source || !copy || send?.transferId !== order.transferId) return undefined;
    const isFinal = send.stage === "STAGE_FINAL" && source.isQuiet(copy);
    return {
      rows: copy.rows,
      origin: copy.origin,
      isReady: order.stage === "STAGE_COPYING" || isFinal,
    };
  }
}
