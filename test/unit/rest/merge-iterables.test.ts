import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { collectGarbage } from "../../../src/base/collect-garbage.ts";
import { mergeIterables } from "../../../src/rest/streams.ts";

describe("merged streams", () => {
  it("do not keep what one has delivered while the other is silent", async () => {
    const sent: WeakRef<object>[] = [];
    async function* busy() {
      for (;;) {
        const chunk = {};
        sent.push(new WeakRef(chunk));
        yield chunk;
      }
    }
    const merged = mergeIterables([busy(), new PassThrough()]);
    for (let count = 0; count < 100; count += 1) await merged.next();
    await setImmediate();
    collectGarbage("all");
    assert.ok(sent.filter((chunk) => chunk.deref()).length < 10);
    await merged.return();
  });

  it("end when all have ended, and fail when one fails", async () => {
    const all = (...sources: Readable[]) => Readable.from(mergeIterables(sources)).toArray();
    assert.deepEqual(await all(Readable.from([]), Readable.from([1, 2, 3])), [1, 2, 3]);
    const broken = Readable.from([1]).map(() => Promise.reject(new Error("broken")));
    await assert.rejects(all(new PassThrough(), broken), /broken/);
  });
});
