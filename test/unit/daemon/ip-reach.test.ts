import assert from "node:assert/strict";
import { ipReach } from "../../../src/daemon/migrations/ip-reach.ts";

describe("the reach of the option ip", () => {
  for (const [name, stored, isNewNode, hasIp, want] of [
    ["a new node", "", true, true, "all"],
    ["an upgraded node without the option", "", false, false, "all"],
    ["an upgraded node that had it in vain", "", false, true, "bridge"],
    ["a node on which it was decided", "all", false, true, "all"],
  ] as const) {
    it(`is ${want} on ${name}`, () => assert.equal(ipReach({ stored, isNewNode, hasIp }), want));
  }
});
