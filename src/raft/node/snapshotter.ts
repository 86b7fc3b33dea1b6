import type { Clock } from "../../base/clock.ts";
import { ClusterError, errorMessage, isShortage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Message } from "../core/types.ts";
import type { MemoryStorage } from "../storage/memory-storage.ts";
import type { SnapshotInfo, SnapshotStore, StoredSnapshot } from "../storage/snapshot-store.ts";
import type { RaftTransport } from "../transport/raft-transport.ts";
import type { StateMachine } from "./state-machine.ts";
import { throttle } from "./throttle.ts";

export interface SnapshotterOptions {
  readonly raftId: number;
  readonly snapshotEntries: () => number;
  readonly oldSnapshots?: () => number;
  readonly snapshotBytes: number;
  readonly keepEntries: number;
}

export interface SnapshotterDeps {
  readonly snapshots: SnapshotStore;
  readonly stateMachine: StateMachine;
  readonly mirror: MemoryStorage;
  readonly transport: RaftTransport;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called after a snapshot was stored; entries up to `index` can be deleted. */
  readonly onCompactable: (index: number) => void;
  readonly onSent: (raftId: number, ok: boolean) => void;
  /** Called when the disk failed. */
  readonly onFailure: (error: unknown) => void;
}

/** The newest snapshot and the one before, which may still be being sent. */
const snapshotsInUse = 2;
/**
 * Maximum bytes of entries to keep behind a snapshot, because they also stay in memory. A follower that lags further
 * gets the snapshot.
 */
const keepBytes = 8 * 1024 * 1024;

/**
 * Number of members with different snapshot intervals. The shortest interval is a little more than half of the
 * configured one.
 */
const intervals = 5;
/** While a snapshot is written or sent, as nobody waits for it. */
const pauseWhileCopying = 3;
/** While a member without a vote restores a snapshot, so that clients of the others are not slowed down. */
const pauseWhileRestoring = 1;
/** After a snapshot for which the disk had no room. */
const retryMs = 30_000;

/** Makes a snapshot when the log has grown enough, and sends snapshots to members that need them. */
export class Snapshotter {
  readonly #options: SnapshotterOptions;
  readonly #deps: SnapshotterDeps;
  readonly #stored = new Map<number, StoredSnapshot>();
  #lastIndex = 0;
  /** Bytes of entries applied since the last snapshot. */
  #bytes = 0;
  #working: Promise<void> | undefined;
  #retryAtMs: number | undefined;
  readonly #stopping = new AbortController();

  constructor(options: SnapshotterOptions, deps: SnapshotterDeps, booted?: StoredSnapshot) {
    this.#options = options;
    this.#deps = deps;
    if (booted !== undefined) this.installed(booted);
  }

  /** Records that the state machine was restored from this snapshot. */
  installed(snapshot: StoredSnapshot): void {
    this.#keep(snapshot);
    this.#bytes = 0;
  }

  /** Must be called after entries were applied. `info` returns the metadata for a snapshot of the current state. */
  applied(index: number, bytes: number, info: () => SnapshotInfo): void {
    const { snapshotEntries } = this.#options;
    this.#bytes += bytes;
    const isDue =
      index - this.#lastIndex >= this.#share * snapshotEntries() || this.#bytes >= this.#bytesMax;
    if (this.#retryAtMs === undefined ? !isDue : this.#deps.clock.monotonic() < this.#retryAtMs) {
      return;
    }
    if (index === this.#lastIndex || this.#working !== undefined) return;
    // The state machine must be read before it applies more entries.
    const chunks = this.#deps.stateMachine.snapshot();
    this.#bytes = 0;
    this.#retryAtMs = undefined;
    this.#working = this.#make(info(), this.#throttled(chunks)).finally(() => {
      this.#working = undefined;
    });
  }

  /** Sends the snapshot that a MsgSnap names, and always reports the result. */
  async send(message: Message): Promise<void> {
    const { snapshots, transport, log, onSent } = this.#deps;
    const index = message.snapshot?.index ?? 0;
    const snapshot = this.#stored.get(index);
    let ok = false;
    try {
      if (snapshot === undefined) {
        throw new ClusterError("NOT_FOUND", `snapshot ${index} was replaced by a newer one`);
      }
      await transport.sendSnapshot(message, snapshot, () =>
        this.#throttle(snapshots.read(snapshot), pauseWhileCopying, () => false),
      );
      ok = true;
      log.info({ to: message.to, index }, "sent a raft snapshot");
    } catch (err) {
      log.warn({ to: message.to, index, err }, "raft snapshot was not sent");
    }
    onSent(message.to, ok);
  }

  /** Reads a snapshot for this member's own state machine. */
  read(snapshot: StoredSnapshot): AsyncIterable<Uint8Array> {
    const chunks = this.#deps.snapshots.read(snapshot);
    const isVoter = snapshot.confState.voters.includes(this.#options.raftId);
    return isVoter ? chunks : this.#throttle(chunks, pauseWhileRestoring, () => false);
  }

  /** Finds a stored snapshot. Throws NOT_FOUND. */
  async find(index: number, term: number): Promise<StoredSnapshot> {
    const all = await this.#deps.snapshots.list();
    const found = all.find((snapshot) => snapshot.index === index && snapshot.term === term);
    if (found === undefined) throw new ClusterError("NOT_FOUND", `snapshot ${index} is not stored`);
    return found;
  }

  /** Resolves when the current snapshot is finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#working;
  }

  // Making a snapshot is background work, unless the log grows fast meanwhile.
  #throttled(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    const isUrgent = (): boolean => this.#bytes > this.#bytesMax / 2;
    return this.#throttle(chunks, pauseWhileCopying, isUrgent);
  }

  #throttle(
    chunks: AsyncIterable<Uint8Array>,
    pauseRatio: number,
    isUrgent: () => boolean,
  ): AsyncIterable<Uint8Array> {
    const { clock } = this.#deps;
    return throttle(chunks, { clock, pauseRatio, isUrgent, stopping: this.#stopping.signal });
  }

  // Members slow down while they make a snapshot. Different intervals keep them from doing that at the same time.
  get #share(): number {
    return 1 - ((this.#options.raftId - 1) % intervals) / (2 * intervals);
  }

  get #bytesMax(): number {
    return this.#share * this.#options.snapshotBytes;
  }

  async #make(info: SnapshotInfo, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshots, mirror, log, onCompactable, onFailure } = this.#deps;
    try {
      const snapshot = await snapshots.save(info, chunks);
      if (snapshot.index <= this.#lastIndex) return; // A newer one was installed meanwhile.
      this.#keep(snapshot);
      mirror.offer(snapshot);
      const { keepEntries } = this.#options;
      onCompactable(mirror.compactionBefore(snapshot.index, keepEntries, keepBytes));
      const count = Math.max(snapshotsInUse, 1 + (this.#options.oldSnapshots?.() ?? 0));
      await snapshots.prune(snapshot.index, count);
      log.info({ index: snapshot.index, sizeBytes: snapshot.sizeBytes }, "made a raft snapshot");
    } catch (error) {
      if (!isShortage(error)) return onFailure(error);
      // The log still has all entries, so Raft can go on.
      this.#retryAtMs = this.#deps.clock.monotonic() + retryMs;
      log.warn({ err: errorMessage(error) }, "no room for a raft snapshot; will retry");
    }
  }

  #keep(snapshot: StoredSnapshot): void {
    this.#stored.set(snapshot.index, snapshot);
    this.#lastIndex = Math.max(this.#lastIndex, snapshot.index);
    for (const index of this.#stored.keys()) {
      if (this.#stored.size > snapshotsInUse) this.#stored.delete(index);
    }
  }
}
