import assert from "node:assert/strict";
import { okList } from "../../../src/rest/http/reply.ts";

describe("the reply with a list", () => {
  const toJson = (number: number) => ({ ID: `task "${number}"` });

  for (const length of [0, 100, 101, 200, 250]) {
    it(`is one JSON array of all ${length} items`, async () => {
      const items = Array.from({ length }, (_, index) => index);
      const reply = okList(items, toJson);
      let text = reply.kind === "json" ? JSON.stringify(reply.body) : "";
      if (reply.kind === "stream") for await (const chunk of reply.chunks) text += chunk;
      assert.deepEqual(JSON.parse(text), items.map(toJson));
    });
  }

  it("translates no more of a long list than the client has read", async () => {
    let translated = 0;
    const reply = okList(Array.from({ length: 1_000 }), () => ++translated);
    assert.ok(reply.kind === "stream");
    await reply.chunks[Symbol.asyncIterator]().next();
    assert.equal(translated, 100);
  });
});
