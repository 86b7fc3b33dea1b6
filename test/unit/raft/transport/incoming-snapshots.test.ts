import { strict as assert } from "node:assert";
import { ClusterError, isClusterError } from "../../../../src/base/errors.ts";
import { type Message, makeMessage } from "../../../../src/raft/core/types.ts";
import {
  IncomingSnapshots,
  type SnapshotPart,
} from "../../../../src/raft/transport/incoming-snapshots.ts";
import type { TransportHandler } from "../../../../src/raft/transport/raft-transport.ts";
import { FakeClock, settle } from "../../../support/fakes/fake-clock.ts";
import { aConfState } from "../../../support/raft/raft-memory-storage.ts";

const text = "0123456789";
const snapshot = {
  ...{ index: 7, term: 2, confState: aConfState([1, 2]), members: [] },
  sizeBytes: text.length,
};
const message: Message = { ...makeMessage("MsgSnap", 2, { from: 1, term: 3 }), from: 1 };

/** Records complete snapshots. Like the disk, it does not store a transfer that ends early. */
class Stored implements TransportHandler {
  readonly whole: string[] = [];
  readonly failures: string[] = [];
  started = 0;
  failAfterBytes = Number.POSITIVE_INFINITY;

  receive(): void {}
  unreachable(): void {}

  async receiveSnapshot(_: Message, __: unknown, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.started += 1;
    let stored = "";
    try {
      for await (const chunk of chunks) {
        stored += Buffer.from(chunk).toString();
        if (stored.length > this.failAfterBytes) {
          throw new ClusterError("RESOURCE_EXHAUSTED", "the disk is full");
        }
      }
      this.whole.push(stored);
    } catch (error) {
      this.failures.push(error instanceof Error ? error.message : "");
      throw error;
    }
  }
}

describe("incoming snapshots", () => {
  let clock: FakeClock;
  let incoming: IncomingSnapshots;
  let stored: Stored;

  beforeEach(() => {
    clock = new FakeClock();
    incoming = new IncomingSnapshots({ staleMs: 1_000 }, { clock });
    stored = new Stored();
  });

  const receive = (parts: AsyncIterator<SnapshotPart>, changes: Partial<Message> = {}) =>
    incoming.receive(stored, { ...message, ...changes }, snapshot, parts);
  const question = () => receive(partsOf(0, 0));

  it("are stored when they are complete", async () => {
    assert.equal(await question(), 0);
    assert.equal(await receive(partsOf(0, 10)), 10);
    assert.deepEqual([stored.whole, stored.started], [[text], 1]);
    assert.equal(clock.pending, 0, "no timer is left");
  });

  it("continue after a broken stream", async () => {
    await assert.rejects(receive(partsOf(0, 4, new Error("reset"))), /reset/);
    assert.equal(await question(), 4);
    assert.equal(await receive(partsOf(4, 7)), 7, "a stream that ended too early looks well");
    assert.equal(await receive(partsOf(7, 10)), 10);
    assert.deepEqual([stored.whole, stored.started], [[text], 1]);
  });

  it("are not transferred again when only the response was lost", async () => {
    await receive(partsOf(0, 10));
    assert.equal(await question(), 10);
    assert.equal(await receive(partsOf(0, 0), { term: 4 }), 0, "in a later term they are");
  });

  it("are deleted when they are not continued", async () => {
    await receive(partsOf(0, 4));
    clock.advance(999);
    assert.equal(await question(), 4);
    clock.advance(1);
    await settle();
    assert.equal(await question(), 0);
    assert.match(stored.failures[0] ?? "", /did not continue/);
    assert.deepEqual(stored.whole, []);
  });

  it("begin again when the parts do not match", async () => {
    await receive(partsOf(0, 4));
    await assert.rejects(receive(partsOf(6, 10)), (error) => isClusterError(error, "ABORTED"));
    assert.equal(await question(), 0);
    assert.equal(await receive(partsOf(0, 10)), 10);
    assert.deepEqual([stored.whole, stored.started], [[text], 2]);
  });

  it("are replaced by a newer one from the same sender", async () => {
    await receive(partsOf(0, 4));
    assert.equal(await receive(partsOf(0, 10), { term: 4 }), 10);
    assert.match(stored.failures[0] ?? "", /has a newer one/);
  });

  it("fail with the error of the snapshot store", async () => {
    stored.failAfterBytes = 3;
    await assert.rejects(receive(partsOf(0, 10)), /the disk is full/);
    assert.equal(await question(), 0);
  });

  it("are continued by another stream when the first one hangs", async () => {
    let resume: () => void = () => {};
    const hanging = (async function* () {
      yield* toParts(0, 3);
      await new Promise<void>((resolve) => {
        resume = resolve;
      });
      yield* toParts(3, 10);
    })();
    const first = receive(hanging);
    await settle();
    assert.equal(await question(), 3);
    assert.equal(await receive(partsOf(3, 10)), 10);
    resume();
    await assert.rejects(first, /another stream/);
    assert.deepEqual(stored.whole, [text]);
  });

  it("end when the transport stops", async () => {
    await receive(partsOf(0, 4));
    incoming.stop();
    await settle();
    assert.match(stored.failures[0] ?? "", /stopping/);
    assert.equal(clock.pending, 0);
  });

  it("may be empty", async () => {
    const empty = { ...snapshot, sizeBytes: 0 };
    assert.equal(await incoming.receive(stored, message, empty, partsOf(0, 0)), 0);
    assert.deepEqual(stored.whole, [""]);
  });
});

/** Yields the bytes from `start` to `end` (exclusive) in pairs, and then fails. */
async function* partsOf(start: number, end: number, failure?: Error): AsyncGenerator<SnapshotPart> {
  yield* toParts(start, end);
  if (failure !== undefined) throw failure;
}

function* toParts(start: number, end: number): Generator<SnapshotPart> {
  for (let at = start; at < end; at += 2) {
    yield { offset: at, data: Buffer.from(text.slice(at, Math.min(end, at + 2))) };
  }
}
