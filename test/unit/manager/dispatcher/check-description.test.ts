import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { isClusterError } from "../../../../src/base/errors.ts";
import type { NodeDescription } from "../../../../src/gen/skep/NodeDescription.ts";
import {
  boundedStatus,
  checkDescription,
} from "../../../../src/manager/dispatcher/check-description.ts";
import { aNode, aTask } from "../../../support/fakes/builders.ts";

const usual = must(aNode().description, "a description");
const engine = must(usual.engine, "an engine");

describe("the description of a node", () => {
  const good: [name: string, change: Partial<NodeDescription>][] = [
    ["the usual", {}],
    ["an IPv6 data path address", { dataPathAddress: "fd00::9" }],
    ["no data path address", { dataPathAddress: "" }],
    ["a hostname of letters from anywhere", { hostname: "büro-knoten_1.example" }],
    [
      "a thousand labels",
      { engine: { ...engine, labels: Object.fromEntries(manyLabels(1_000, "value")) } },
    ],
  ];
  for (const [name, change] of good) {
    it(`can be ${name}`, () => checkDescription("node1", { ...usual, ...change }));
  }
  it("can be left out", () => checkDescription("node1", null));

  const bad: [name: string, change: Partial<NodeDescription>, want: RegExp][] = [
    ["a hostname of 5 MB", { hostname: "a".repeat(5_000_000) }, /at most 255 characters/],
    ["a hostname with a line end", { hostname: "a\nb" }, /no control characters/],
    ["a bracketed data path address", { dataPathAddress: "[fd00::5]" }, /"\[fd00::5\]" must be/],
    [
      "a data path address with a command behind it",
      { dataPathAddress: "192.0.2.1\nfdb flush dev vxlan0" },
      /"192.0.2.1\\nfdb .*" must be the IP address of one host/,
    ],
    ["a data path address for everybody", { dataPathAddress: "0.0.0.0" }, /of one host/],
    [
      "labels without end",
      { engine: { ...engine, labels: Object.fromEntries(manyLabels(100, "v".repeat(10_000))) } },
      /^description of node node1: it has \d+ bytes, but at most 262144 are allowed/,
    ],
  ];
  for (const [name, change, want] of bad) {
    it(`cannot have ${name}`, () => {
      assert.throws(
        () => checkDescription("node1", { ...usual, ...change }),
        (error: unknown) =>
          isClusterError(error, "INVALID_ARGUMENT") &&
          want.test(error.message) &&
          error.message.length < 300,
      );
    });
  }
});

describe("the status of a task", () => {
  it("is truncated when it is too long", () => {
    const status = must(aTask().status, "a status");
    assert.equal(boundedStatus(status), status);
    const long = boundedStatus({ ...status, err: "e".repeat(5_000_000), message: "started" });
    assert.deepEqual([long.err.length, long.message], [16 * 1024 + 1, "started"]);
  });
});

function manyLabels(count: number, value: string): [string, string][] {
  return Array.from({ length: count }, (_, index) => [`label${index}`, value]);
}
