import { rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ClusterError, errorMessage, isClusterError } from "../../../../base/errors.ts";
import type { ReceiveOrder } from "../../../../gen/skep/ReceiveOrder.ts";
import type { TransferReport } from "../../../../gen/skep/TransferReport.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { PartDeps } from "../commands/volume-part.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import { receiveClone } from "./receive-clone.ts";
import { fetchSourceMetadata, type ReceiveMoveDeps, receiveMove } from "./receive-move.ts";

/** Failure messages are truncated, because they are stored in Raft. */
const failureLengthMax = 500;
const progressEveryMs = 2_000;

/** Fills incoming copies from backups. */
export interface BackupSource {
  /** Resolves with the metadata that the restore has lost, if any. */
  receive(incoming: IncomingCopy): Promise<string | undefined>;
  /** Whether an error of `receive` is the repository's, so that no other backup would do better. */
  isUnavailable(error: unknown): boolean;
}

export type CopyReceiverDeps = PartDeps & ReceiveMoveDeps & { readonly backups: BackupSource };

/**
 * Receives one volume copy. Failures are not retried here: the leader cancels the transfer, and may start a new one.
 */
export class CopyReceiver {
  readonly #deps: CopyReceiverDeps;
  #report: TransferReport;
  #progressAtMs = -Infinity;
  #parameters: unknown;
  #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor({ transferId, copyId, stage }: ReceiveOrder, deps: CopyReceiverDeps) {
    this.#deps = deps;
    const progress = { copiedBytes: 0, totalBytes: 0 };
    this.#report = { transferId, copyId, stage, isDone: false, ...progress, failure: "" };
  }

  get report(): TransferReport {
    return this.#report;
  }

  /** Starts receiving, or restarts if the command's parameters have changed. */
  follow(command: VolumeOrder, receive: ReceiveOrder): void {
    const { kind, stage, fromAddress, images } = receive;
    const parameters = kind === "TRANSFER_MOVE" ? [stage, fromAddress, images] : kind;
    if (this.#report.failure !== "" || isDeepStrictEqual(parameters, this.#parameters)) return;
    this.#parameters = parameters;
    const stopped = this.stop();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    this.#updateReport({ stage, isDone: false });
    this.#running = stopped.then(() =>
      this.#receive(command, receive, signal).catch((error: unknown) => {
        if (!signal.aborted) this.#fail(command, error);
      }),
    );
  }

  /** Resolves when nothing writes to the copy any more. */
  stop(): Promise<void> {
    this.#stop.abort();
    return this.#running;
  }

  async #receive(command: VolumeOrder, receive: ReceiveOrder, signal: AbortSignal): Promise<void> {
    const { copies } = this.#deps;
    const { copyId: id } = receive;
    signal.throwIfAborted();
    const release = copies.hold(id);
    try {
      const isNewMove = receive.kind === "TRANSFER_MOVE" && copies.find(id) === undefined;
      const record = isNewMove
        ? await fetchSourceMetadata({ command, receive, signal }, this.#deps)
        : { labels: receive.labels };
      const { state, dataPath } = await copies.createIncoming({
        ...record,
        id,
        name: command.name,
      });
      // A copy in another state was completed before the daemon restarted.
      if (state === "COPY_INCOMING") {
        const workFolder = join(dirname(dataPath), "transfer");
        const onProgress = (done: number, total: number) => this.#recordProgress(done, total);
        await this.#fill({
          command,
          receive,
          folder: dataPath,
          workFolder,
          onProgress,
          signal,
        });
        signal.throwIfAborted();
        await rm(workFolder, { recursive: true, force: true });
        await copies.complete(id);
      }
      this.#markDone(signal);
    } finally {
      release();
    }
  }

  async #fill(incoming: IncomingCopy): Promise<void> {
    const { kind } = incoming.receive;
    if (kind === "TRANSFER_MOVE") {
      await receiveMove(incoming, () => this.#markDone(incoming.signal), this.#deps);
    } else if (kind === "TRANSFER_RESTORE") {
      const loss = await this.#deps.backups.receive(incoming);
      if (loss) this.#report = { ...this.#report, metadataLoss: loss.slice(0, failureLengthMax) };
    } else if (kind === "TRANSFER_CLONE") {
      await receiveClone(incoming, this.#deps);
    } else if (kind !== "TRANSFER_EMPTY") {
      throw new ClusterError("UNIMPLEMENTED", "its version does not know this kind of transfer");
    }
  }

  // Later rsync passes copy only changes. They count against the largest total so far, so that the progress does
  // not restart at zero.
  #recordProgress(doneBytes: number, passBytes: number): void {
    const nowMs = this.#deps.clock.monotonic();
    const totalBytes = Math.max(this.#report.totalBytes, passBytes);
    const isDue = nowMs - this.#progressAtMs >= progressEveryMs;
    if (this.#report.isDone || (!isDue && totalBytes === this.#report.totalBytes)) return;
    this.#progressAtMs = nowMs;
    const copiedBytes = totalBytes - (passBytes - doneBytes);
    this.#report = { ...this.#report, copiedBytes, totalBytes };
  }

  #markDone(signal: AbortSignal): void {
    if (!signal.aborted) this.#updateReport({ isDone: true, copiedBytes: this.#report.totalBytes });
  }

  #fail({ name }: VolumeOrder, error: unknown): void {
    const err = errorMessage(error) || "it failed without a reason";
    this.#deps.log.warn({ volume: name, err }, "could not receive a volume");
    const isDataLoss = isClusterError(error, "DATA_LOSS");
    const isFull = !isDataLoss && /no space left|ENOSPC/i.test(err);
    const failure = isFull ? "the disk is full" : err.slice(0, failureLengthMax);
    const loss = isDataLoss && error.details["metadataLoss"];
    // A loss that was accepted is not the cause of this failure.
    const { metadataLoss: _accepted, ...report } = this.#report;
    this.#report = report;
    this.#updateReport({
      isDone: false,
      failure,
      ...(isDataLoss && { isDataLoss }),
      ...(loss && { metadataLoss: String(loss).slice(0, failureLengthMax) }),
      ...(this.#deps.backups.isUnavailable(error) && { isRepositoryUnavailable: true }),
    });
  }

  #updateReport(fields: Partial<TransferReport>): void {
    this.#report = { ...this.#report, ...fields };
    this.#deps.reportNow();
  }
}
