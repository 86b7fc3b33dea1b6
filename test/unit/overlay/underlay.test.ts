import assert from "node:assert/strict";
import {
  nextUnderlay,
  type ObservedUnderlay,
  type Underlay,
} from "../../../src/overlay/state/underlay.ts";

describe("the underlay", () => {
  const local = "192.0.2.1";
  const lo = { ifname: "lo", mtu: 65_536 };
  const link = (mtu: number, kind = "") => ({
    ifname: "link0",
    mtu,
    linkinfo: { info_kind: kind },
  });
  const direct = (mtu: number) => ({ local, source: local, mtu });
  const behindNat = (mtu: number) => ({ local, source: "", mtu });
  const cases: [name: string, given: ObservedUnderlay, want: Underlay, previous?: Underlay][] = [
    ["has its link's MTU", { addressLink: link(9001) }, direct(9001)],
    ["follows that MTU", { addressLink: link(1400) }, direct(1400), direct(9001)],
    ["limits a huge MTU", { addressLink: link(65_536) }, direct(65_535)],
    ["limits a tiny MTU", { addressLink: link(68) }, direct(576)],
    ["ignores the MTU of lo", { addressLink: lo, routeLink: link(9001) }, direct(1500)],
    ["ignores that of a VRF", { addressLink: link(65_575, "vrf") }, direct(1500)],
    ["ignores a route through lo", { routeLink: lo }, behindNat(1500)],
    ["limits lo by the route", { addressLink: lo, routeLink: link(1400) }, direct(1400)],
    [
      "limits a dummy link by the route",
      { addressLink: link(65_536, "dummy"), routeLink: link(9001) },
      direct(9001),
    ],
    ["stays on lo without a route", { addressLink: lo }, direct(1400), direct(1400)],
    ["stays without its address", { routeLink: link(1500) }, direct(9001), direct(9001)],
    ["uses the route behind NAT", { routeLink: link(9001) }, behindNat(9001), behindNat(1500)],
    ["stays behind NAT without a route", {}, behindNat(9001), behindNat(9001)],
    ["starts without address and route", {}, behindNat(1500)],
    ["takes a late address", { addressLink: link(9001) }, direct(9001), behindNat(1500)],
  ];
  for (const [name, given, want, previous] of cases)
    it(name, () => assert.deepEqual(nextUnderlay(local, given, previous), want));

  it("always has a source for IPv6", () => {
    assert.equal(nextUnderlay("fd00::1", {}).source, "::1");
    assert.equal(nextUnderlay("fd00::1", { routeSource: "fd00::2" }).source, "fd00::2");
  });
});
