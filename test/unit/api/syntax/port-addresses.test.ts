import assert from "node:assert/strict";
import { readAddressLabel } from "../../../../src/api/syntax/port-addresses/address-label.ts";
import {
  addressesOverlap,
  readPortAddress,
} from "../../../../src/api/syntax/port-addresses/port-address.ts";
import type { ServiceFlags } from "../../../../src/cli/service/flags.ts";
import { updatedSpec } from "../../../../src/cli/service/update-spec.ts";
import { PortLedger } from "../../../../src/manager/allocator/port-ledger.ts";
import { parseShortPort } from "../../../../src/project/load/short-ports.ts";
import { formatPort, parsePublish } from "../../../../src/project/values/ports.ts";

describe("the address of a port", () => {
  const texts = [
    ["127.0.0.1", "127.0.0.1"],
    ["[0:0::1]", "::1"],
    ["::ffff:10.0.0.1", "10.0.0.1"],
    ["10.0.0.5/24", "10.0.0.0/24"],
    ["10.0.0.5/32", "10.0.0.5"],
    ["FD00::5/64", "fd00::/64"],
    ["0.0.0.0/0", "0.0.0.0"],
    ["::", "::"],
    ...["", "localhost", "1.2.3", "10.0.0.0/33", "224.0.0.1", "fe80::1", "fe80::/64", "::1%lo"].map(
      (text) => [text],
    ),
    ["127.0.0.1 accept"],
    ["::ffff:10.0.0.0/120"],
  ];
  for (const [given = "", want] of texts) {
    it(`reads "${given}" as ${want}`, () => assert.equal(readPortAddress(given), want));
  }

  const pairs = [
    [undefined, "::1", true],
    ["0.0.0.0", "10.0.0.0/24", true],
    ["10.0.0.0/8", "10.1.0.0/16", true],
    ["fd00::/64", "fd00::7", true],
    ["127.0.0.1", "127.0.0.2", false],
    ["0.0.0.0", "::", false],
    ["10.0.0.0/24", "10.0.1.1", false],
  ] as const;
  for (const [a, b, want] of pairs) {
    it(`${a} ${want ? "overlaps" : "is apart from"} ${b}`, () => {
      assert.deepEqual([addressesOverlap(a, b), addressesOverlap(b, a)], [want, want]);
    });
  }

  const flags = [
    ["127.0.0.1:8080:80", "127.0.0.1:8080->80/tcp"],
    ["[::1]:53-54:53-54/udp", "[::1]:53->53/udp [::1]:54->54/udp"],
    ["::1:8080:80", "[::1]:8080->80/tcp"],
    ["10.0.0.0/24:8080:80", "10.0.0.0/24:8080->80/tcp"],
    ["published=1,target=2,host_ip=fd00::/64,mode=host", "[fd00::/64]:1->2/tcp"],
  ] as const;
  for (const [given, want] of flags) {
    it(`is in --publish ${given}`, () =>
      assert.equal(parsePublish(given).map(formatPort).join(" "), want));
  }

  for (const given of ["127.0.0.1:80", "1.2.3:80:80", "127.0.0.1::80:80", "target=1,host_ip="]) {
    it(`is wrong in --publish ${given}`, () =>
      assert.throws(() => parsePublish(given), /--publish/));
  }

  it("may come without a published port", () => {
    assert.equal(parsePublish("127.0.0.1::80")[0]?.HostIP, "127.0.0.1");
    const want = [{ mode: "ingress", target: 80, protocol: "tcp", host_ip: "10.0.0.0/8" }];
    assert.deepEqual(parseShortPort("10.0.0.0/8::80"), want);
  });

  const updates: [ServiceFlags, string][] = [
    [{ publishAdd: ["10.0.0.1:1:2"] }, "127.0.0.1 ::1 10.0.0.1"],
    [{ publishAdd: ["127.0.0.0/8:1:2"] }, "::1 127.0.0.0/8"],
    [{ publishAdd: ["1:2"] }, "all"],
    [{ publishRm: ["[::1]:1:2"] }, "127.0.0.1"],
    [{ publishRm: ["2"] }, ""],
  ];
  for (const [given, want] of updates) {
    it(`is "${want}" after ${JSON.stringify(given)}`, () => {
      const Ports = ["127.0.0.1:1:2", "[::1]:1:2"].flatMap((text) => parsePublish(text));
      const spec = { Name: "a", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode: {} };
      const { EndpointSpec } = updatedSpec({ ...spec, EndpointSpec: { Ports } }, given);
      assert.equal(EndpointSpec?.Ports?.map(({ HostIP = "all" }) => HostIP).join(" "), want);
    });
  }

  for (const text of ["5432", "127.0.0.1", "x:80", "127.0.0.1:0", "*:9-8", "[::1]:80/icmp"]) {
    it(`is wrong in the label "${text}"`, () => {
      assert.throws(() => readAddressLabel({ "skep.host-ip": text }), /label skep\.host-ip/);
    });
  }

  it("lets services share a number, which stays taken until the last one has left", () => {
    const ledger = new PortLedger();
    const a = { owner: "a", hostIp: "127.0.0.1" };
    const b = { owner: "b", hostIp: "10.0.0.0/24" };
    const c = { owner: "c", hostIp: undefined };
    assert.deepEqual(
      [a, b, c].map((one) => ledger.hold(30_000, one)),
      [true, true, false],
    );
    ledger.release(30_000, a);
    assert.equal(ledger.take(c), 30_001);
    ledger.release(30_000, b);
    assert.ok(ledger.hold(30_000, c));
  });
});
