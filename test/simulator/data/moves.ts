import { join } from "node:path";
import { type Clock, sleep } from "../../../src/base/clock.ts";
import type { ReceiveOrder } from "../../../src/gen/skep/ReceiveOrder.ts";
import type { TransferReport } from "../../../src/gen/skep/TransferReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import type { VolumeAgent } from "../../../src/platform/storage/worker/commands/volume-agent.ts";
import type {
  PartReport,
  VolumePart,
} from "../../../src/platform/storage/worker/commands/volume-part.ts";
import { runCommand } from "./stand-ins/commands.ts";

/** Receives restores by a local copy, and moves by one in their final stage. The simulator of the cluster tests their passes and faults. */
export class SimMoves implements VolumePart {
  readonly #agent: VolumeAgent;
  readonly #agentOf: (nodeId: string) => VolumeAgent | undefined;
  readonly #clock: Clock;
  readonly #repositoryFolder: string;
  readonly #reports = new Map<string, TransferReport>();

  constructor(
    agent: VolumeAgent,
    agentOf: (nodeId: string) => VolumeAgent | undefined,
    clock: Clock,
    repositoryFolder: string,
  ) {
    this.#repositoryFolder = repositoryFolder;
    this.#agent = agent;
    this.#agentOf = agentOf;
    this.#clock = clock;
  }

  follow(orders: readonly VolumeOrder[]): void {
    for (const id of this.#reports.keys())
      if (!orders.some(({ receive }) => receive?.copyId === id)) this.#reports.delete(id);
    for (const { name, receive } of orders) {
      if (receive === null) continue;
      const { transferId, copyId, stage, kind } = receive;
      const [known, isMove] = [this.#reports.get(copyId), kind === "TRANSFER_MOVE"];
      if (known && (known.stage === stage || !isMove)) continue;
      const progress = { isDone: isMove && stage !== "STAGE_FINAL", copiedBytes: 0, totalBytes: 0 };
      const report = { transferId, copyId, stage, ...progress, failure: "" };
      this.#reports.set(copyId, report);
      if (!report.isDone) void this.#receive(name, receive, report);
    }
  }

  report(): PartReport {
    return { address: "simulated:2378", transfers: [...this.#reports.values()] };
  }

  async stop(): Promise<void> {}

  async #receive(
    name: string,
    { copyId: id, fromNodeId, snapshotId, labels }: ReceiveOrder,
    report: TransferReport,
  ): Promise<void> {
    const { copies } = this.#agent;
    while (this.#reports.get(id) === report && !report.isDone) {
      const source = this.#agentOf(fromNodeId);
      const from = snapshotId
        ? { id, labels, dataPath: join(this.#repositoryFolder, snapshotId) }
        : source?.copies.activeCopy(name);
      if (from && (snapshotId || source?.isQuiesced(from.id))) {
        const { dataPath } = await copies.createIncoming({ id, name, labels: from.labels });
        await runCommand("cp", ["-a", `${from.dataPath}/.`, dataPath]);
        await copies.complete(id);
        report.isDone = true;
        this.#agent.reportNow();
      }
      await sleep(this.#clock, 200);
    }
  }
}
