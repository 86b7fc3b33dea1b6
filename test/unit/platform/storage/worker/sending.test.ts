import assert from "node:assert/strict";
import { PassThrough } from "node:stream";
import { ClusterError } from "../../../../../src/base/errors.ts";
import type { DescribeCopyRequest } from "../../../../../src/gen/skep/DescribeCopyRequest.ts";
import type { VolumeOrder } from "../../../../../src/gen/skep/VolumeOrder.ts";
import type { VolumeAgent } from "../../../../../src/platform/storage/worker/commands/volume-agent.ts";
import { parseSize } from "../../../../../src/platform/storage/worker/rsync/listing.ts";
import { progressOf } from "../../../../../src/platform/storage/worker/rsync/messages.ts";
import { writeTo } from "../../../../../src/platform/storage/worker/rsync/write-to.ts";
import { describeRemote } from "../../../../../src/platform/storage/worker/transfer/remote-sender.ts";
import {
  VolumeSource,
  volumeSourceHandlers,
} from "../../../../../src/platform/storage/worker/transfer/volume-source.ts";
import type { CallContext } from "../../../../../src/rpc/call.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { partOf, refused, table } from "../../../../support/tables.ts";

const agent = partOf<VolumeAgent>({
  commands: () => [
    partOf<VolumeOrder>({
      id: "data",
      send: { transferId: "t", toNodeId: "node2", copyId: "copy1" },
    }),
  ],
  copies: { find: () => partOf<Copy>({ state: "COPY_ACTIVE", labels: {}, sinceMs: 7 }) },
});
const source = new VolumeSource(agent, new FakeClock());
const caller = (nodeId: string) => partOf<CallContext>({ peer: { nodeId } });
const [request, record] = [
  { volumeId: "data", transferId: "t" },
  { labels: {}, createdAtMs: 7, hasManifest: true },
];
const denied = refused(/no order to send this volume/);

table(
  "the source of a move answers",
  ([nodeId, given]: [string, Partial<DescribeCopyRequest>]) =>
    source.describe({ ...request, ...given }, caller(nodeId)),
  {
    "its target": [["node2", {}], record],
    "no other node": [["node3", {}], denied],
    "for no other volume": [["node2", { volumeId: "log" }], denied],
    "for no other transfer": [["node2", { transferId: "old" }], denied],
  },
);

describe("a call to the source of a move", () => {
  it("is answered only once that node has started", async () => {
    const call = async (current?: VolumeSource) =>
      await volumeSourceHandlers(() => current).describeCopy(request, caller("node2"));
    await assert.rejects(call(), { code: "UNAVAILABLE" });
    assert.deepEqual(await call(source), record);
  });

  for (const [name, address, answer, code, message] of [
    [
      "may be repeated while that does not listen",
      "",
      "INTERNAL",
      "UNAVAILABLE",
      /does not listen$/,
    ],
    [
      "may be repeated while that lacks the order",
      "source.test:1",
      "PERMISSION_DENIED",
      "UNAVAILABLE",
      /cannot be reached: why$/,
    ],
    [
      "fails for good if that cannot send",
      "source.test:1",
      "FAILED_PRECONDITION",
      "FAILED_PRECONDITION",
      /cannot send the volume: why$/,
    ],
  ] as const)
    it(name, async () => {
      const peers = { unary: () => Promise.reject(new ClusterError(answer, "why")) };
      await assert.rejects(
        describeRemote({ address, ...request }, peers, new AbortController().signal),
        { code, message },
      );
    });
});

describe("a write to rsync", () => {
  it("reaches an open stream, and is dropped after its end", async () => {
    const stream = new PassThrough().on("error", () => {});
    await writeTo(stream, Buffer.from("first"));
    await writeTo(stream.end(), Buffer.from("late"));
    assert.deepEqual([String(stream.read()), stream.errored], ["first", null]);
  });
});

table("a line of a listing", parseSize, {
  "has a size that its blocks cover": ["1024+2", { bytes: 1024, hasHoles: false }],
  "shows holes by fewer blocks": ["1025+2", { bytes: 1025, hasHoles: true }],
  "may be a message": ["sort: no space", undefined],
});

table("a line of rsync", progressOf, {
  "tells the progress": ["  4096  50%  1MB/s", 4096],
  "may be a message": ["rsync warning", undefined],
});
