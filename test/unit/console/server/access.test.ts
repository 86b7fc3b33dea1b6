import assert from "node:assert/strict";
import { LoginKeys, originProblem } from "../../../../src/console/server/access.ts";

describe("the console's check of Host and Origin", () => {
  const rows = [
    { given: { host: "127.0.0.1:8377" }, want: true },
    { given: { host: "localhost:9000", origin: "http://localhost:9000" }, want: true },
    { given: { host: "[::1]:9000", origin: "http://[::1]:9000" }, want: true },
    { given: { host: "localhost:9000", origin: "http://localhost:9001" }, want: false },
    { given: { host: "localhost:9000", origin: "null" }, want: false },
    { given: { host: "localhost.example:9000" }, want: false },
    { given: {}, want: false },
  ];
  for (const { given, want } of rows) {
    it(`${want ? "accepts" : "refuses"} ${JSON.stringify(given)}`, () => {
      assert.equal(originProblem(given) === undefined, want);
    });
  }
});

describe("a key of the console", () => {
  it("gives the token once, and is no token itself", () => {
    const keys = new LoginKeys();
    const key = keys.issue();
    assert.equal(keys.accepts(key), false);
    assert.equal(keys.accepts(keys.redeem(key) ?? ""), true);
    assert.equal(keys.redeem(key), undefined);
  });

  it("is dropped after 16 newer ones", () => {
    const keys = new LoginKeys();
    const [oldest = "", next = ""] = Array.from({ length: 17 }, () => keys.issue());
    assert.equal(keys.redeem(oldest), undefined);
    assert.notEqual(keys.redeem(next), undefined);
  });
});
