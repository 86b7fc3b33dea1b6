import assert from "node:assert/strict";
import { chmodSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { BoundedQueue } from "../../../src/base/async/bounded-queue.ts";
import { withDeadline } from "../../../src/base/async/deadline.ts";
import { KeyedMutex } from "../../../src/base/async/keyed-mutex.ts";
import { writeFileAtomic } from "../../../src/base/atomic-file.ts";
import { sleep, systemClock } from "../../../src/base/clock.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { inNetworkNamespace, unmount } from "../../../src/base/kernel/linux.ts";
import { FakeClock, settle } from "../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../support/folders.ts";

describe("bounded queue", () => {
  const cases = [
    { onFull: "drop-oldest", taken: [true, true, true], want: [2, 3] },
    { onFull: "drop-newest", taken: [true, true, false], want: [1, 2] },
    { onFull: "refuse", taken: [true, true, false], want: [1, 2] },
  ] as const;
  for (const { onFull, taken, want } of cases) {
    it(`when full: ${onFull}`, () => {
      const queue = new BoundedQueue<number>({ itemsMax: 2, onFull });
      assert.deepEqual(
        [1, 2, 3].map((item) => queue.push(item)),
        taken,
      );
      assert.equal(queue.dropped, 1);
      assert.deepEqual(queue.drain(), want);
      assert.equal(queue.size, 0);
    });
  }

  it("gives its reader all items, and ends when it is closed", async () => {
    const queue = new BoundedQueue<number>({ itemsMax: 10, onFull: "refuse" });
    const read: number[] = [];
    const done = (async () => {
      for await (const item of queue) read.push(item);
    })();
    queue.push(1);
    await settle();
    queue.push(2);
    queue.push(3);
    queue.close();
    assert.equal(queue.push(4), false);
    await done;
    assert.deepEqual([read, queue.closed], [[1, 2, 3], true]);
  });

  it("drains a limited number of items", () => {
    const queue = new BoundedQueue<number>({ itemsMax: 10, onFull: "refuse" });
    for (const item of [1, 2, 3]) queue.push(item);
    assert.deepEqual([queue.drain(2), queue.size], [[1, 2], 1]);
  });
});

describe("clock", () => {
  it("sleeps until the delay is over or the signal aborts", async () => {
    const clock = new FakeClock();
    let slept = false;
    void sleep(clock, 100).then(() => {
      slept = true;
    });
    await clock.run(99);
    assert.equal(slept, false);
    await clock.run(1);
    assert.equal(slept, true);
    const stop = new AbortController();
    const broken = assert.rejects(sleep(clock, 100, stop.signal), /enough/);
    stop.abort(new Error("enough"));
    await broken;
    assert.equal(clock.pending, 0);
    await assert.rejects(sleep(clock, 100, stop.signal), /enough/);
  });

  it("of the system goes forward, and its timers can be cancelled", () => {
    assert.ok(systemClock.now() > 1_700_000_000_000);
    const before = systemClock.monotonic();
    assert.ok(systemClock.monotonic() >= before);
    systemClock.setTimer(2 ** 40, () => assert.fail("too early")).cancel();
  });
});

describe("deadline", () => {
  it("passes on a result that comes in time, and cancels its timer", async () => {
    const clock = new FakeClock();
    assert.equal(await withDeadline(clock, 100, "work", Promise.resolve(7)), 7);
    await assert.rejects(withDeadline(clock, 100, "work", Promise.reject(new Error("x"))), /x/);
    assert.equal(clock.pending, 0);
  });

  it("rejects when the operation takes too long, and names it", async () => {
    const clock = new FakeClock();
    const late = assert.rejects(withDeadline(clock, 100, "work", new Promise(() => {})), {
      code: "DEADLINE_EXCEEDED",
      message: "work took longer than 100 ms",
    });
    await clock.run(100);
    await late;
  });
});

describe("keyed mutex", () => {
  it("runs functions of one key in turn and others concurrently, also after an error", async () => {
    const mutex = new KeyedMutex();
    const clock = new FakeClock();
    const done: string[] = [];
    const work = (key: string, name: string, delayMs: number) =>
      mutex.run(key, async () => {
        await sleep(clock, delayMs);
        done.push(name);
        if (name === "a1") throw new Error("broken");
        return name;
      });
    const failing = assert.rejects(work("a", "a1", 50), /broken/);
    const second = work("a", "a2", 10);
    const other = work("b", "b1", 20);
    await clock.run(100);
    await failing;
    assert.deepEqual([await second, await other], ["a2", "b1"]);
    assert.deepEqual(done, ["b1", "a1", "a2"]);
  });
});

describe("atomic file", () => {
  const folder = tempFolder("base");

  it("replaces content and mode, and leaves nothing else behind", async () => {
    const path = join(folder, "file");
    await writeFileAtomic(path, "one");
    await writeFileAtomic(path, Buffer.from("two"), 0o600);
    assert.equal(readFileSync(path, "utf8"), "two");
    assert.equal(statSync(path).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(folder), ["file"]);
  });

  it("fails for a folder that does not exist", async () => {
    await assert.rejects(writeFileAtomic(join(folder, "no", "file"), "x"), { code: "ENOENT" });
    chmodSync(folder, 0o700);
  });
});

describe("command", () => {
  it("gives input, output and exit code", async () => {
    const result = await tryCommand("/bin/sh", ["-c", "cat; echo oops >&2; exit 3"], {
      input: "hello",
    });
    assert.deepEqual(result, { exitCode: 3, stdout: "hello", stderr: "oops\n" });
  });

  it("includes the program's error output in the error", async () => {
    await assert.rejects(runCommand("/bin/sh", ["-c", "echo no such link >&2; exit 1"]), {
      code: "INTERNAL",
      message: "/bin/sh -c failed: no such link",
    });
    await assert.rejects(tryCommand("/no/such/program", []), { code: "INTERNAL" });
  });

  it("kills a program that takes too long", async () => {
    await assert.rejects(tryCommand("/bin/sleep", ["60"], { timeoutMs: 20 }), {
      code: "DEADLINE_EXCEEDED",
    });
  });
});

describe("linux", () => {
  it("names a missing path in the error", () => {
    assert.throws(() => inNetworkNamespace("/no/such/namespace", () => 1), { code: "ENOENT" });
    assert.doesNotThrow(() => unmount("/no/such/mount"));
  });
});
