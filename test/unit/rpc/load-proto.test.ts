import assert from "node:assert/strict";
import type { Task } from "../../../src/gen/skep/Task.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";

// Stored data and nodes of other versions rely on this, so an update of proto-loader must not change it.
describe("the codec of proto/", () => {
  const { encode, decode } = messageCodec<object, Task>("Task");
  const bytesOf = (hex: string) => new Uint8Array(Buffer.from(hex, "hex"));

  it("fills in defaults, and skips the fields of later versions", () => {
    const task = decode(bytesOf("fa7f01780a0161"));
    assert.deepEqual(task, { ...decode(bytesOf("")), id: "a" });
    assert.deepEqual([task.slot, task.nodeId, task.networks, task.spec], [0, "", [], null]);
  });

  it("keeps the numbers that an enumeration has only in later versions", () => {
    const task = decode(encode({ desiredState: 9999 }));
    assert.equal(decode(encode(task)).desiredState, 9999);
  });

  it("keeps any key of a map", () => {
    const labels = JSON.parse('{"__proto__":"a","constructor":"","":"Grüße 🐝"}');
    assert.deepEqual(decode(encode({ annotations: { labels } })).annotations?.labels, labels);
  });

  it("refuses a field that is longer than its message, and nesting without end", () => {
    assert.throws(() => decode(bytesOf("1a0510")), /out of range/);
    assert.throws(() => decode(bytesOf("fb7f".repeat(100_000))), /nesting depth/);
  });
});
