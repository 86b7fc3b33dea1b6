import assert from "node:assert/strict";
import { networkReportText } from "../../../src/cli/node/network-report.ts";

const nodes = Array.from({ length: 20 }, (_, index) => `h${index + 1}`);
const pairs = nodes.flatMap((from, index) => nodes.slice(index + 1).map((to) => [from, to]));
const problem = (Kind: string) => (pair: readonly string[]) => ({
  Kind,
  Problem: `There is ${Kind} between ${pair.join(" and ")}.`,
  Remedy: `Repair the ${Kind}.`,
});
const report = {
  Paths: pairs.map((Nodes) => ({
    ...{ Nodes, Network: "back", Probes: 1, Sent: 20, LatencyMs: 200, PathMTU: 1450 },
    Received: Nodes.includes("h2") ? 10 : 20,
  })),
  Problems: [
    ...pairs.slice(0, 180).map(problem("latency")),
    ...pairs.filter((pair) => pair.includes("h2")).map(problem("loss")),
    problem("mtu")(["h3", "h4"]),
  ],
  Omitted: 0,
};

describe("the report of 200 network problems on twenty nodes", () => {
  it("has a row for each node, and a paragraph for each cause", () => {
    const text = networkReportText(report);
    assert.ok(text.split("\n").length < 40, text);
    assert.match(text, /^h2 +19 +19 +50% +200.00 ms +1450$/m);
    assert.match(text, /180 problems of the kind "latency" on 20 nodes/);
    assert.match(text, /19 problems of the kind "loss", all with h2\..*\n.*\n {2}Repair the loss/);
    assert.match(text, /\n\nThere is mtu between h3 and h4.*network check --all/s);
  });

  it("lists everything on request", () => {
    const text = networkReportText(report, true);
    assert.equal(text.match(/^There is/gm)?.length, 200);
    assert.equal(text.match(/^h\d+ - /gm)?.length, 190);
    assert.doesNotMatch(text, /--all/);
  });
});
