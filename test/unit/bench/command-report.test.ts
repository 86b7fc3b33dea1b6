import assert from "node:assert/strict";
import { type Client, type Result, rankResults } from "../../../bench/commands/report.ts";

function result(work: string, client: Client, scale: number, wallMs: number): Result {
  const figures = { wallMs, cpuMs: 1, clientMb: 1, daemonMb: 1 };
  return { work, client, scale, measure: "wallMs", figures };
}

describe("the table of everyday commands", () => {
  it("has the worst ratio first, and the works without a peer last", () => {
    const rows = rankResults([
      result("status", "skep", 1, 900),
      result("ps", "dockerd", 1, 10),
      result("ps", "skep", 1, 5),
      result("ps", "dockerd", 10, 20),
      result("ps", "skep", 10, 60),
    ]);
    assert.deepEqual(
      rows.map(({ work, scale, ratio, growth }) => [work, scale, ratio, growth]),
      [
        ["ps", 10, 3, 12],
        ["ps", 1, 0.5, undefined],
        ["status", 1, undefined, undefined],
      ],
    );
  });
});
