import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../../../../../src/base/errors.ts";
import { aloneMsMax, nextToStart } from "../../../../../src/platform/backups/worker/admission.ts";
import { BackupQueue } from "../../../../../src/platform/backups/worker/backup-queue.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { table } from "../../../../support/tables.ts";

const sized = (gigabytes: number) => ({
  gigabytes,
  size: { entries: 0, changedBytes: gigabytes * 1e9 },
});

table(
  "the next backup, by gigabytes of changes,",
  ([waiting, running, nowMs = 0]: [number[], number[], number?]) =>
    nextToStart(
      waiting.map(sized),
      running.map((size) => ({ ...sized(size), sinceMs: 0 })),
      nowMs,
    )?.gigabytes,
  {
    "is the first to arrive on an idle node": [[[9, 1], []], 9],
    "is none beside one of a similar size": [[[3], [9]], undefined],
    "is none beside another tiny one": [[[0], [0.001]], undefined],
    "is a small one beside a large one": [[[9, 2], [9]], 2],
    "is the smallest beside one that takes long": [[[20, 9], [1], aloneMsMax], 9],
    "is not a third large one": [[[9], [9, 9], aloneMsMax], undefined],
    "is a small one beside two large ones": [
      [
        [9, 0],
        [9, 9],
      ],
      0,
    ],
    "is never a fourth": [[[0], [900, 90, 9], aloneMsMax], undefined],
  },
);

describe("the queue of a node's backups", () => {
  function aQueue() {
    const clock = new FakeClock();
    const queue = new BackupQueue(clock);
    const events: string[] = [];
    const add = (name: string, gigabytes: number | undefined) => {
      const [stop, end] = [new AbortController(), new AbortController()];
      const work = queue.run(stop.signal, async (awaitTurn) => {
        const ended = new Promise((_, reject) => end.signal.addEventListener("abort", reject));
        ended.catch(() => {});
        if (gigabytes === undefined) events.push(`${name} surveys`);
        else
          events.push(
            `${name} starts ${(await awaitTurn(sized(gigabytes).size)) ? "late" : "at once"}`,
          );
        await ended;
      });
      work.catch(() => {});
      return { cancel: () => stop.abort(), fail: () => end.abort() };
    };
    const news = () => setImmediate().then(() => events.splice(0));
    return { clock, queue, add, news };
  }

  it("passes the turn on from a backup that fails, past one that was cancelled", async () => {
    const { add, news } = aQueue();
    const [first, second] = [add("a", 1), add("b", 1), add("c", 1)];
    assert.deepEqual(await news(), ["a starts at once"]);
    second.cancel();
    assert.deepEqual(await news(), []);
    first.fail();
    assert.deepEqual(await news(), ["c starts late"]);
  });

  it("starts a second backup beside one that takes long", async () => {
    const { clock, add, news } = aQueue();
    for (const name of ["a", "b", "c"]) add(name, 1);
    await news();
    await clock.advance(2 * aloneMsMax);
    assert.deepEqual(await news(), ["b starts late"]);
  });

  it("repeats a backup that lacks space beside another, once that has ended", async () => {
    const { queue, add, news } = aQueue();
    const large = add("large", 9);
    let runs = 0;
    const small = queue.run(new AbortController().signal, async (awaitTurn) => {
      await awaitTurn(sized(0).size);
      runs += 1;
      throw new ClusterError("RESOURCE_EXHAUSTED", "no space");
    });
    await news();
    assert.equal(runs, 1);
    large.fail();
    await assert.rejects(small, /no space/);
    assert.equal(runs, 2);
  });

  it("lets two backups survey at a time", async () => {
    const { add, news } = aQueue();
    const [first] = [add("a", undefined), add("b", undefined), add("c", undefined)];
    assert.deepEqual(await news(), ["a surveys", "b surveys"]);
    first.fail();
    assert.deepEqual(await news(), ["c surveys"]);
  });
});
