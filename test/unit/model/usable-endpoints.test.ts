import assert from "node:assert/strict";
import { usableEndpoints } from "../../../src/model/networks/usable-endpoints.ts";

const up = { networkId: "n", serviceId: "web", serving: true, isCut: false };
const cut = { ...up, isCut: true };
const lost = { ...up, serving: false, servesIfReachable: true };
const starting = { ...up, serving: false };

describe("the endpoints that a node uses", () => {
  for (const { name, given, want } of [
    { name: "leave out what it cannot reach", given: [up, cut], want: [true, false] },
    { name: "are the leader's if it reaches none", given: [cut, cut], want: [true, true] },
    { name: "include none that is starting", given: [cut, starting], want: [true, false] },
    { name: "include what only the leader has lost", given: [lost, cut], want: [true, false] },
    {
      name: "lack the last if both have lost it",
      given: [{ ...lost, isCut: true }],
      want: [false],
    },
    { name: "prefer a watched replica", given: [lost, up], want: [false, true] },
    {
      name: "are all if none is watched",
      given: [lost, lost, starting],
      want: [true, true, false],
    },
    { name: "are chosen by service", given: [cut, { ...up, serviceId: "db" }], want: [true, true] },
    { name: "are chosen by network", given: [cut, { ...up, networkId: "m" }], want: [true, true] },
  ]) {
    it(name, () => {
      const used = usableEndpoints(given, ({ isCut }) => isCut).map(({ serving }) => serving);
      assert.deepEqual(used, want);
    });
  }
});
