import assert from "node:assert/strict";
import dns2 from "dns2";
import { must } from "../../../src/base/assert.ts";
import { Ipv6Preference } from "../../../src/dns/handlers/ipv6-preference.ts";
import { type Query, readQuery, recordTypes, writeAnswer } from "../../../src/dns/wire.ts";

const { Packet } = dns2;
const usual = {
  a: ["192.0.2.9"],
  aaaa: ["fd00:9::1"],
  /** The starts of the addresses to which the host has a route. */
  hostRoutes: ["172.18.", "10.1.", "fd00:"],
  source4: "172.18.0.2",
  hasIpv6: true,
  cd: 0,
};

describe("the IPv4 addresses of an outside name", () => {
  const cases: [name: string, given: Partial<typeof usual>, want: boolean][] = [
    ["are withheld if only its unique local address can be reached", {}, true],
    ["stay on a host with IPv4", { hostRoutes: [""] }, false],
    ["stay if the host reaches one of them", { a: ["192.0.2.9", "10.1.0.9"] }, false],
    ["stay if it has no other", { aaaa: [] }, false],
    ["stay beside a global address, which is tried first", { aaaa: ["2001:db8::1"] }, false],
    ["stay if the host does not reach the other", { aaaa: ["fd99::1"] }, false],
    ["stay for a container with a VPN", { source4: "10.8.0.2" }, false],
    ["stay for a container without IPv6", { hasIpv6: false }, false],
    ["stay for a client that validates them", { cd: 1 }, false],
  ];
  for (const [name, given, want] of cases) {
    it(name, async () => {
      const { a, aaaa, hostRoutes, source4, hasIpv6, cd } = { ...usual, ...given };
      const sourceOf = async (ip: string, namespacePath?: string) => {
        if (namespacePath === undefined)
          return hostRoutes.some((start) => ip.startsWith(start)) ? "host" : undefined;
        if (!ip.includes(":")) return source4;
        return hasIpv6 ? "2001:2::1" : undefined;
      };
      const answer = (asked: Query) => {
        const type = asked.question.readUInt16BE(asked.question.length - 4);
        const records =
          type === recordTypes.a
            ? a.map((address) => ({ type: "A" as const, address }))
            : aaaa.map((address) => ({ type: "AAAA" as const, address }));
        return writeAnswer(asked, { code: 0, records, ttlSeconds: 60 });
      };
      const packet = new Packet(new Packet.Question("db.test", Packet.TYPE.A, Packet.CLASS.IN));
      const plain = must(readQuery(packet.toBuffer()), "a query");
      const query = { ...plain, flags: { ...plain.flags, cd } };
      const preference = new Ipv6Preference({ sourceOf, clock: { monotonic: () => 0 } });
      const ask = async (asked: Query) => answer(asked);
      const forwarded = { namespacePath: "/ns", query, response: answer(query), ask };
      assert.equal(await preference.withholds(forwarded), want);
    });
  }
});
