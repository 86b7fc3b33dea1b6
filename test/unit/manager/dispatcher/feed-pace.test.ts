import assert from "node:assert/strict";
import { FeedPace } from "../../../../src/manager/dispatcher/feed-pace.ts";

describe("the time for which a node's changes are collected", () => {
  for (const { name, nodes, changes, laterMs, want } of [
    {
      name: "is short for few nodes with many changes",
      nodes: 5,
      changes: 5_000,
      laterMs: 0,
      want: 10,
    },
    {
      name: "grows with the nodes that have changes",
      nodes: 800,
      changes: 800,
      laterMs: 0,
      want: 400,
    },
    { name: "stays long in the next second", nodes: 800, changes: 800, laterMs: 1_500, want: 400 },
    {
      name: "is short again after a quiet second",
      nodes: 800,
      changes: 800,
      laterMs: 2_000,
      want: 10,
    },
    { name: "has a limit", nodes: 5_000, changes: 5_000, laterMs: 0, want: 1_000 },
  ]) {
    it(name, () => {
      let nowMs = 7_000;
      const pace = new FeedPace({ monotonic: () => nowMs });
      for (let at = 0; at < changes; at += 1) pace.batchMsFor(`node${at % nodes}`);
      nowMs += laterMs;
      assert.equal(pace.batchMsFor("node0"), want);
    });
  }
});

describe("the further wait for a node's changes", () => {
  for (const [name, sinceEntryMs, isWriting, waitedMs, want] of [
    ["lasts until the store is quiet", 5, false, 10, 10],
    ["is over when it is", 15, false, 10, 0],
    ["goes on while a slow write is under way", 40, true, 40, 15],
    ["has a limit while the store stays busy", 0, true, 115, 5],
    ["adds nothing to the long wait of a large cluster", 0, true, 400, 0],
  ] as const) {
    it(name, () => {
      let nowMs = 7_000;
      const pace = new FeedPace({ monotonic: () => nowMs });
      pace.noteEntry();
      nowMs += sinceEntryMs;
      assert.equal(pace.moreMsAfter(waitedMs, isWriting), want);
    });
  }
});
