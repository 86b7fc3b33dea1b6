import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { pullNote, type Transfer } from "../../../../../src/api/syntax/pull-note.ts";
import { isPull, type TaskReasonInfo } from "../../../../../src/api/syntax/reasons/kinds.ts";
import { must } from "../../../../../src/base/assert.ts";
import { ClusterError } from "../../../../../src/base/errors.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import { withReason } from "../../../../../src/model/reasons.ts";
import { FetchReporter } from "../../../../../src/platform/images/worker/fetch-reporter.ts";
import { ImagePrefetcher } from "../../../../../src/platform/images/worker/image-prefetcher.ts";
import { ImageReplicator } from "../../../../../src/platform/images/worker/image-replicator.ts";
import { PullNotes } from "../../../../../src/platform/images/worker/pull-notes.ts";
import { taskReasonFromTexts } from "../../../../../src/store/migrations/reason-texts.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";

const transfer = {
  doneBytes: 120e6,
  totalBytes: 470e6,
  firstBytes: 20e6,
  firstAtMs: 0,
  latestAtMs: 4000,
};

const isPullNote = (err: string) => isPull(taskReasonFromTexts("preparing", "", err)?.kind);

describe("pullNote", () => {
  const rows = [
    { given: {}, nowMs: 4000, want: "pulling 120MB/470MB, 14s left" },
    { given: { totalBytes: 9e9 }, nowMs: 4000, want: "pulling 120MB/9GB, 6m left" },
    { given: { totalBytes: 9e11 }, nowMs: 4000, want: "pulling 120MB/900GB, 10h left" },
    { given: { firstBytes: 120e6 }, nowMs: 4000, want: "pulling 120MB/470MB" },
    { given: {}, nowMs: 19_000, want: "pulling 120MB/470MB, stalled" },
    { given: { doneBytes: 470e6 }, nowMs: 60_000, want: "unpacking 470MB" },
  ];
  for (const { given, nowMs, want } of rows) {
    it(`says ${want}`, () => {
      assert.equal(pullNote({ ...transfer, ...given }, nowMs), want);
      assert.ok(isPullNote(want) && want.length <= 30);
    });
  }

  it("is not mistaken for an error", () => assert.ok(!isPullNote("pulling 3Bears failed")));
});

describe("PullNotes", () => {
  function nodeWith(taskCount: number) {
    const clock = new FakeClock();
    const transfers = new Map<string, Transfer>();
    const states = Array.from({ length: taskCount }, (_, id) => {
      const task = aTask({
        id: `${id}`,
        spec: { container: { image: "app" } },
        status: { state: "PREPARING" },
      });
      return { task, status: { ...must(task.status, "a status") } };
    });
    const shown: string[] = [];
    const show = (id: string, note: string, reason?: TaskReasonInfo): void => {
      shown.push(note);
      const state = must(states[Number(id)], "a task");
      state.status = withReason({ ...state.status, err: note }, reason);
    };
    const notes = new PullNotes({ transfers: () => transfers, tasks: () => states, show, clock });
    function transferFor(seconds: number): void {
      const firstAtMs = clock.monotonic();
      for (let second = 0; second < seconds; second += 1) {
        const doneBytes = 21e6 + second * 1e6;
        transfers.set("app", {
          ...transfer,
          doneBytes,
          totalBytes: 1e9,
          firstAtMs,
          latestAtMs: clock.monotonic(),
        });
        if (second === 0) notes.follow();
        clock.advance(1000);
      }
      transfers.clear();
      notes.follow();
    }
    function begin(image: string, ageMs = 0): void {
      const latestAtMs = clock.monotonic();
      transfers.set(image, { ...transfer, firstAtMs: latestAtMs - ageMs, latestAtMs });
      notes.follow();
    }
    return { clock, shown, states, transferFor, begin };
  }

  const rows = [
    { tasks: 30, seconds: 1, min: 0, max: 0 },
    { tasks: 1, seconds: 10, min: 5, max: 6 },
    { tasks: 1, seconds: 600, min: 30, max: 80 },
    { tasks: 30, seconds: 600, min: 60, max: 360 },
  ];
  for (const { tasks, seconds, min, max } of rows) {
    it(`writes at most ${max} statuses for ${tasks} tasks in ${seconds} s, and clears the last`, () => {
      const { shown, states, transferFor } = nodeWith(tasks);
      transferFor(seconds);
      assert.ok(shown.length >= min && shown.length <= max, `${shown.length} statuses`);
      assert.ok(states.every(({ status }) => status.err === ""));
    });
  }

  it("shows a new transfer soon, although an old one is rarely updated", () => {
    const { clock, shown, begin } = nodeWith(1);
    begin("other", 3_600_000);
    clock.advance(3000);
    begin("app");
    clock.advance(3000);
    assert.equal(shown.length, 1);
  });

  it("keeps to its rate limit when another transfer begins", () => {
    const { clock, shown, begin } = nodeWith(10);
    begin("app");
    clock.advance(3000);
    begin("other");
    clock.advance(10_000);
    assert.equal(shown.length, 10);
  });
});

describe("ImagePrefetcher", () => {
  it("waits for room, a leader and a node with the image, fetches once, and gives up with the update", async () => {
    const clock = new FakeClock();
    const signals: AbortSignal[] = [];
    const node = { hasRoom: false, hasLeader: false, isInCluster: false };
    const early = new ImagePrefetcher({
      tasks: {
        async isInCluster() {
          if (!node.hasLeader) throw new ClusterError("ABORTED", "no leader");
          return node.isInCluster;
        },
        obtain: (_reference, _auth, signal) => new Promise(() => signals.push(signal)),
      },
      hasFreeSpace: () => node.hasRoom,
      clock,
      log: silentLogger,
    });
    for (const condition of ["hasRoom", "hasLeader", "isInCluster"] as const) {
      early.follow([{ reference: "app:2", registryAuth: "" }]);
      await setImmediate();
      assert.equal(signals.length, 0);
      node[condition] = true;
      clock.advance(3000);
      await setImmediate();
    }
    early.follow([]);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true],
    );
  });

  for (const [source, isInCluster, want] of [
    ["its registry ends", false, [true]],
    ["another node goes on", true, [false]],
  ] as const) {
    it(`when it may pull no more, a download from ${source}`, async () => {
      const signals: AbortSignal[] = [];
      const early = new ImagePrefetcher({
        tasks: {
          isInCluster: async () => isInCluster,
          obtain: (_reference, _auth, signal) => new Promise(() => signals.push(signal)),
        },
        hasFreeSpace: () => true,
        clock: new FakeClock(),
        log: silentLogger,
      });
      for (const mayPull of [true, true, false]) {
        early.follow([{ reference: "app:2", registryAuth: "", mayPull }]);
        await setImmediate();
      }
      assert.deepEqual(
        signals.map(({ aborted }) => aborted),
        want,
      );
      early.follow([]);
    });
  }
});

describe("FetchReporter", () => {
  for (const [lastsMs, want] of [
    [500, []],
    [2_500, [1, 1, 0]],
  ] as const) {
    it(`sends ${want.length} reports for a download of ${lastsMs} ms`, async () => {
      const clock = new FakeClock();
      const transfer = { doneBytes: 1, totalBytes: 2, firstBytes: 0, firstAtMs: 0, latestAtMs: 0 };
      const transfers = new Map([["app:2", transfer]]);
      const sent: number[] = [];
      const reporter = new FetchReporter({
        transfers: () => transfers,
        send: ({ images }) => sent.push(images.length),
        clock,
      });
      reporter.follow();
      await clock.advance(lastsMs);
      transfers.clear();
      reporter.follow();
      await clock.advance(10_000);
      assert.deepEqual(sent, want);
    });
  }
});

describe("ImageReplicator", () => {
  const rows = [
    { reason: "no node answers", want: 30 },
    { reason: "no space left on device", want: 4 },
  ];
  for (const { reason, want } of rows) {
    it(`tries ${want} times in ten minutes after "${reason}"`, async () => {
      const clock = new FakeClock();
      let tries = 0;
      const obtain = async () => {
        tries += 1;
        throw new Error(reason);
      };
      const ordered = new ImageReplicator({ obtain }, clock);
      ordered.follow(["app"]);
      for (let second = 0; second < 600; second += 10) {
        await setImmediate();
        clock.advance(10_000);
      }
      ordered.follow([]);
      assert.equal(tries, want);
    });
  }
});
