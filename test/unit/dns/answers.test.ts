import assert from "node:assert/strict";
import dns2 from "dns2";
import * as fc from "fast-check";
import { must } from "../../../src/base/assert.ts";
import { relayResponse, resolveLocally } from "../../../src/dns/handlers/resolve.ts";
import { isInternalOnly } from "../../../src/dns/records.ts";
import { truncate } from "../../../src/dns/truncate.ts";
import {
  asResponseTo,
  isResponseTo,
  isTruncated,
  readQuery,
  responseCodeOf,
  rotateAnswer,
  withId,
  writeError,
  writeFormatError,
} from "../../../src/dns/wire.ts";
import type { Zone } from "../../../src/dns/zone.ts";
import { buildZone, type ZoneInput } from "../../support/builds/build-zone.ts";

const types = { A: 1, SOA: 6, PTR: 12, MX: 15, TXT: 16, AAAA: 28, SRV: 33, DS: 43 } as const;

function queryPacket(name: string, type: number, qclass = 1): Buffer {
  const packet = new dns2.Packet();
  packet.header = new dns2.Packet.Header({ id: 4242, rd: 1 });
  packet.questions = [new dns2.Packet.Question({ name, type, class: qclass })];
  return packet.toBuffer();
}

const web = { id: "n1", name: "front", internal: false, subnet: "10.0.1.0/24" };
const task = (slot: number, serving = true) => ({
  networkId: "n1",
  taskId: `t${slot}`,
  taskName: `Web.${slot}.x`,
  serviceId: "s1",
  serviceName: "Web",
  address: `10.0.1.${10 + slot}/24`,
  aliases: [] as string[],
  serving,
});
const input: ZoneInput = {
  attachments: [{ networkId: "n1", address: "10.0.1.50/24", aliases: ["me"] }],
  networks: [web, { id: "n2", name: "back", internal: true, subnet: "10.0.2.0/24" }],
  endpoints: [
    task(1),
    task(2),
    task(3, false),
    { ...task(4), networkId: "n2", address: "10.0.2.9/24", taskName: "hidden.1.x" },
    { ...task(5), serviceId: "s2", taskName: "rr.1.x", aliases: ["pet"] },
    { ...task(6), serviceId: "s2", taskName: "rr.2.x" },
  ],
  services: [
    {
      id: "s1",
      name: "Web",
      mode: "VIP",
      virtualIps: [{ networkId: "n1", address: "10.0.1.2/24" }],
      aliases: [{ networkId: "n1", names: ["www", "example.org", "rr.front"] }],
    },
    { id: "s2", name: "rr", mode: "DNSRR", virtualIps: [], aliases: [] },
    {
      id: "s3",
      name: "elsewhere",
      mode: "VIP",
      virtualIps: [{ networkId: "n2", address: "10.0.2.2/24" }],
      aliases: [],
    },
    {
      id: "s4",
      name: "idle",
      mode: "VIP",
      virtualIps: [{ networkId: "n1", address: "10.0.1.3/24" }],
      aliases: [],
    },
  ],
  ownNames: ["0123456789ab"],
};

function ask(zone: Zone, name: string, type: number, turn = 0, qclass = 1, bytesMax = 512) {
  const query = must(readQuery(queryPacket(name, type, qclass)), "query");
  const found = resolveLocally(query, zone, turn, bytesMax);
  if (found === undefined) return "outside";
  const { header, answers } = dns2.Packet.parse(found);
  assert.equal(header.id, 4242);
  assert.equal(header.qr, 1);
  const records = answers.map((answer) => {
    const { address, domain } = answer as { address?: string; domain?: string };
    return address ?? domain;
  });
  return [header.rcode, ...records];
}

describe("resolveLocally", () => {
  const zone = buildZone(input);
  const cases: {
    name: string;
    given: [string, number, turn?: number, qclass?: number];
    want: unknown;
  }[] = [
    { name: "resolves a service to its VIP", given: ["web", types.A], want: [0, "10.0.1.2"] },
    { name: "ignores the case of names", given: ["wEB", types.A], want: [0, "10.0.1.2"] },
    {
      name: "accepts the network's name as a suffix",
      given: ["web.front", types.A],
      want: [0, "10.0.1.2"],
    },
    { name: "resolves a service's alias", given: ["www", types.A], want: [0, "10.0.1.2"] },
    {
      name: "resolves tasks.ALIAS to the service's serving tasks",
      given: ["tasks.www", types.A],
      want: [0, "10.0.1.11", "10.0.1.12"],
    },
    {
      name: "resolves tasks.NAME to the service's serving tasks",
      given: ["tasks.web", types.A],
      want: [0, "10.0.1.11", "10.0.1.12"],
    },
    {
      name: "resolves a service in dnsrr mode to its serving tasks",
      given: ["rr", types.A],
      want: [0, "10.0.1.15", "10.0.1.16"],
    },
    {
      name: "rotates the addresses of a service in dnsrr mode",
      given: ["rr", types.A, 1],
      want: [0, "10.0.1.16", "10.0.1.15"],
    },
    { name: "resolves a task's name", given: ["web.3.x", types.A], want: [0, "10.0.1.13"] },
    { name: "resolves a task's alias", given: ["pet", types.A], want: [0, "10.0.1.15"] },
    {
      name: "resolves the container's own short id",
      given: ["0123456789ab", types.A],
      want: [0, "10.0.1.50"],
    },
    { name: "resolves the container's own alias", given: ["me", types.A], want: [0, "10.0.1.50"] },
    {
      name: "answers a query for an IPv6 address with no records",
      given: ["web", types.AAAA],
      want: [0],
    },
    {
      name: "answers a query for a mail server with no records",
      given: ["web", types.MX],
      want: [0],
    },
    {
      name: "answers with no records if no task is serving",
      given: ["tasks.idle", types.A],
      want: [0],
    },
    {
      name: "does not resolve services on other networks",
      given: ["elsewhere", types.A],
      want: "outside",
    },
    {
      name: "forwards a domain that ends like a network",
      given: ["pkg.front", types.A],
      want: "outside",
    },
    { name: "forwards an unknown name without a dot", given: ["nas", types.A], want: "outside" },
    {
      name: "forwards a domain that begins with tasks",
      given: ["tasks.example.com", types.A],
      want: "outside",
    },
    { name: "forwards outside names", given: ["example.com", types.A], want: "outside" },
    {
      name: "resolves a VIP to the service's name",
      given: ["2.1.0.10.in-addr.arpa", types.PTR],
      want: [0, "web.front"],
    },
    {
      name: "resolves a task's address to its name",
      given: ["12.1.0.10.in-addr.arpa", types.PTR],
      want: [0, "web.2.x.front"],
    },
    {
      name: "does not forward an unused address of the container's network",
      given: ["99.1.0.10.in-addr.arpa", types.PTR],
      want: [3],
    },
    {
      name: "forwards other addresses",
      given: ["1.2.0.192.in-addr.arpa", types.PTR],
      want: "outside",
    },
    { name: "forwards other classes than IN", given: ["web", types.A, 0, 3], want: "outside" },
    { name: "forwards SOA of a domain", given: ["example.org", types.SOA], want: "outside" },
    { name: "forwards TXT of a domain", given: ["example.org", types.TXT], want: "outside" },
    {
      name: "forwards TXT of an alias that looks like NAME.NETWORK",
      given: ["rr.front", types.TXT],
      want: "outside",
    },
    ...["web", "www", "me", "tasks.web", "web.front", "web.3.x", "example.org.front"].map(
      (own) => ({
        name: `answers SRV of ${own} with no records`,
        given: [own, types.SRV] as [string, number],
        want: [0],
      }),
    ),
  ];
  for (const { name, given, want } of cases) {
    it(name, () => assert.deepEqual(ask(zone, ...given), want));
  }

  it("prefers a service to containers with the same name", () => {
    const aliases = ["web", "web.front", "tasks.web", "WWW", "www.front", "own"];
    const stranger = { ...task(9), taskName: "stranger", serviceId: "", aliases };
    const shared = buildZone({ ...input, endpoints: [...input.endpoints, stranger] });
    for (const name of ["web", "web.front", "www", "www.front"]) {
      assert.deepEqual(ask(shared, name, types.A), [0, "10.0.1.2"], name);
    }
    assert.deepEqual(ask(shared, "tasks.web", types.A), [0, "10.0.1.11", "10.0.1.12"]);
    assert.deepEqual(ask(shared, "own", types.A), [0, "10.0.1.19"]);
  });

  it("forwards nothing for containers on internal networks only", () => {
    const attachments = [{ networkId: "n2", address: "10.0.2.50/24" }];
    const internal = buildZone({ ...input, attachments });
    assert.ok(isInternalOnly(internal));
    assert.deepEqual(ask(internal, "example.com", types.A), [3]);
    assert.deepEqual(ask(internal, "example.com", types.TXT, 0, 3), [3]);
    assert.deepEqual(ask(internal, "elsewhere", types.TXT), [0]);
    const both = buildZone({ ...input, attachments: [...attachments, ...input.attachments] });
    assert.equal(ask(both, "example.com", types.A), "outside");
  });

  it("does not forward address queries for single labels when ndots is above 0", () => {
    const searching = buildZone({ ...input, dnsOptions: ["ndots:0", "ndots:2"] });
    assert.deepEqual(ask(searching, "nas", types.A), [0]);
    assert.deepEqual(ask(searching, "nas", types.AAAA), [0]);
    assert.deepEqual(ask(searching, "web", types.A), [0, "10.0.1.2"]);
    assert.equal(ask(searching, "com", types.DS), "outside");
    assert.equal(ask(searching, "nas.lan", types.A), "outside");
  });

  it("lets no upstream server deny a name of the zone", () => {
    const relayed = (name: string, code: number) => {
      const query = must(readQuery(queryPacket(name, types.TXT)), "query");
      return responseCodeOf(relayResponse(query, zone, writeError(query, code)));
    };
    assert.deepEqual([relayed("Web", 3), relayed("web", 2), relayed("nas", 3)], [0, 2, 3]);
  });

  it("keeps the records that fit in a truncated answer", () => {
    const endpoints = Array.from({ length: 100 }, (_, index) => task(index));
    const full = buildZone({ ...input, endpoints });
    const query = must(readQuery(queryPacket("tasks.web", types.A)), "query");
    const small = must(resolveLocally(query, full, 0, 512), "answer");
    assert.ok(isTruncated(small) && small.length <= 512);
    assert.equal(dns2.Packet.parse(small).answers.length, 30);
    assert.equal(ask(full, "tasks.web", types.A, 0, 1, 65_535).length, 101);
  });
});

describe("DNS packets", () => {
  const good = queryPacket("a.example", types.A);
  const bytes = fc.uint8Array({ maxLength: 600 }).map((array) => Buffer.from(array));
  // Most inputs begin like a valid query, because random bytes rarely have a valid header.
  const nearly = fc
    .tuple(bytes, fc.nat({ max: good.length }), fc.nat({ max: 40 }), fc.nat({ max: 255 }))
    .map(([tail, keep, at, value]) => {
      const packet = Buffer.concat([good.subarray(0, keep), tail]);
      if (at < packet.length) packet[at] = value;
      return packet;
    });

  it("never throws for random bytes, and answers readable queries", async () => {
    const zone = buildZone(input);
    await fc.assert(
      fc.property(fc.oneof(bytes, nearly), (packet) => {
        const query = readQuery(packet);
        truncate(Buffer.concat([good, packet]), must(readQuery(good), "query"), 100);
        if (query === undefined) {
          writeFormatError(packet);
          return;
        }
        const answer = resolveLocally(query, zone, 0, query.udpBytes);
        const written = answer ?? writeError(query, 2);
        assert.ok(
          isResponseTo(written, query.id, written.subarray(12, 12 + query.question.length)),
        );
      }),
      { numRuns: 2_000 },
    );
  });

  const broken: { name: string; given: Buffer }[] = [
    { name: "an empty packet", given: Buffer.alloc(0) },
    { name: "a header without a question", given: good.subarray(0, 12) },
    { name: "a truncated name", given: good.subarray(0, 15) },
    { name: "a question without a type", given: good.subarray(0, good.length - 3) },
    { name: "a response", given: writeError(must(readQuery(good), "query"), 0) },
    {
      name: "a pointer as the name",
      given: Buffer.concat([good.subarray(0, 12), Buffer.from([0xc0, 12, 0, 1, 0, 1])]),
    },
    { name: "two questions", given: patched(good, 5, 2) },
    { name: "a label above 63 bytes", given: patched(good, 12, 64) },
    { name: "a dot in a label", given: patched(good, 15, 0x2e) },
  ];
  for (const { name, given } of broken) {
    it(`does not read ${name}`, () => assert.equal(readQuery(given), undefined));
  }

  it("accepts a response only for the same question and id", () => {
    const query = must(readQuery(good), "query");
    const response = writeError(query, 0);
    assert.ok(isResponseTo(response, 4242, query.question));
    assert.equal(isResponseTo(response, 4243, query.question), false);
    assert.equal(isResponseTo(good, 4242, query.question), false);
    const mixedCase = must(readQuery(queryPacket("A.example", types.A)), "query");
    assert.ok(isResponseTo(response, 4242, mixedCase.question));
    assert.deepEqual(asResponseTo(mixedCase, response), writeError(mixedCase, 0));
    const headerWith = (code: number) => patched(writeError(query, code).subarray(0, 12), 5, 0);
    assert.ok(isResponseTo(headerWith(1), 4242, query.question));
    assert.equal(isResponseTo(headerWith(3), 4242, query.question), false);
    const other = must(readQuery(queryPacket("b.example", types.A)), "query");
    assert.equal(isResponseTo(response, 4242, other.question), false);
    assert.equal(withId(response, 7).readUInt16BE(0), 7);
    assert.equal(responseCodeOf(writeError(query, 5)), 5);
  });

  it("rotates a written answer as a new one would be, with and without an OPT record", () => {
    const zone = buildZone({ ...input, endpoints: [task(1), task(2), task(3)] });
    const plain = queryPacket("tasks.web", types.A);
    const opt = Buffer.from([0, 0, 41, 5, 0, 0, 0, 0, 0, 0, 0]);
    for (const packet of [plain, patched(Buffer.concat([plain, opt]), 11, 1)]) {
      const query = must(readQuery(packet), "query");
      const answer = must(resolveLocally(query, zone, 0, 512), "answer");
      for (const turn of [1, 2, 3]) {
        rotateAnswer(answer, query.question.length);
        assert.deepEqual(answer, resolveLocally(query, zone, turn, 512));
      }
    }
  });

  it("reads the largest answer size that the client accepts", () => {
    assert.equal(readQuery(good)?.udpBytes, 512);
    const opt = Buffer.from([0, 0, 41, 0x05, 0x00, 0, 0, 0, 0, 0, 0]);
    const withOpt = patched(Buffer.concat([good, opt]), 11, 1);
    assert.equal(readQuery(withOpt)?.udpBytes, 1280);
  });
});

function patched(packet: Buffer, at: number, value: number): Buffer {
  const copy = Buffer.from(packet);
  copy[at] = value;
  return copy;
}
