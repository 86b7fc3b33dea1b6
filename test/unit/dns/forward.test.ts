import assert from "node:assert/strict";
import dns2 from "dns2";
import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { Forwarder } from "../../../src/dns/handlers/forward.ts";
import { extendsWait, forwardSettings } from "../../../src/dns/handlers/forward-settings.ts";
import { HealthChecks } from "../../../src/dns/handlers/health-checks.ts";
import type { OpenChannel } from "../../../src/dns/sockets/upstream-channel.ts";
import { readQuery, responseCodeOf, writeAnswer } from "../../../src/dns/wire.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { partOf } from "../../support/tables.ts";

const { Packet } = dns2;

/** What a server does with a query. Probes ask for the name "". */
type Reaction = { afterMs?: number; code?: number } | "drop" | "error" | "lateError";
type Server = (name: string, sendCount: number, transport: string) => Reaction;

const always = (reaction: Reaction) => () => reaction;
const dead = always("drop");
const quick = always({});

/** A forwarder with simulated servers. Server N answers with the address 192.0.2.N. */
function setUp(servers: Server[], options: readonly string[] = []) {
  const clock = new FakeClock();
  const channels = new Set<object>();
  const open: OpenChannel = (server, transport, { onPacket, onError }) => {
    let sendCount = 0;
    const send = (packet: Buffer) => {
      const query = must(readQuery(packet), "the query");
      sendCount += 1;
      const reaction = must(servers[Number(server)], server)(query.name, sendCount, transport);
      if (reaction === "drop") return;
      const { afterMs = 10, code = 0 } =
        typeof reaction === "object" ? reaction : { afterMs: reaction === "error" ? 10 : 3_000 };
      const records = code === 0 ? [{ type: "A", address: `192.0.2.${server}` } as const] : [];
      clock.setTimer(afterMs, () => {
        if (!channels.has(channel)) return;
        if (typeof reaction === "object")
          return onPacket(writeAnswer(query, { code, records, ttlSeconds: 60 }));
        channel.close();
        onError();
      });
    };
    const channel = { send, resend: send, close: () => void channels.delete(channel) };
    channels.add(channel);
    return channel;
  };
  const forwarder = new Forwarder({ open, clock, random: seededRandom(1) });
  /** Such as "server 1 after 10 ms". It returns after a simulated minute. */
  async function ask(name: string, transport: "udp" | "tcp" = "udp"): Promise<string> {
    const packet = new Packet(new Packet.Question(name, Packet.TYPE.A, Packet.CLASS.IN)).toBuffer();
    const startMs = clock.monotonic();
    const upstreams = { servers: servers.map((_, index) => String(index)), options };
    const result = forwarder
      .forward(must(readQuery(packet), "the query"), transport, upstreams)
      .then((response) => `${describeResponse(response)} after ${clock.monotonic() - startMs} ms`);
    await clock.run(60_000);
    return await result;
  }
  return { ask, forwarder, clock, channels };
}

function describeResponse(response: Buffer | undefined): string {
  if (response === undefined) return "nothing";
  const code = responseCodeOf(response);
  return code === 0 ? `server ${response.at(-1)}` : `code ${code}`;
}

describe("Forwarder", () => {
  const cases: { name: string; given: Server[]; options?: string[]; want: string }[] = [
    { name: "gives up at once without servers", given: [], want: "nothing after 0 ms" },
    {
      name: "sends a lost query again",
      given: [(_name, sendCount) => (sendCount < 3 ? "drop" : {})],
      want: "server 0 after 2010 ms",
    },
    {
      name: "prefers the first server's slow answer to the second's NXDOMAIN",
      given: [always({ afterMs: 4_500 }), always({ code: 3 })],
      want: "server 0 after 4500 ms",
    },
    {
      name: "prefers the first server's slow answer to the second's view",
      given: [always({ afterMs: 2_500 }), quick],
      want: "server 0 after 2500 ms",
    },
    {
      name: "accepts the first server's NXDOMAIN",
      given: [always({ code: 3 }), quick],
      want: "code 3 after 10 ms",
    },
    {
      name: "goes on at once after an error or a refusal",
      given: [always("error"), always({ code: 5 }), quick],
      want: "server 2 after 30 ms",
    },
    {
      name: "passes on the last failure",
      given: [always({ code: 5 }), always({ code: 2 })],
      want: "code 2 after 20 ms",
    },
    {
      name: "uses the second server before the client's timeout ends",
      given: [dead, quick],
      want: "server 1 after 4800 ms",
    },
    {
      name: "gives the second of three servers 3 s, as glibc does",
      given: [always("error"), always({ afterMs: 4_000 }), quick],
      want: "server 2 after 2810 ms",
    },
    {
      name: "listens after the timeout",
      given: [always({ afterMs: 7_000 }), dead],
      want: "server 0 after 7000 ms",
    },
    { name: "gives up before glibc does", given: [dead, dead], want: "nothing after 9800 ms" },
    {
      name: "ignores a fourth server",
      given: [always("error"), always("error"), always("error"), quick],
      want: "nothing after 30 ms",
    },
    {
      name: "applies the last timeout option",
      given: [always({ afterMs: 2_500 }), quick],
      options: ["timeout:9", "timeout:1"],
      want: "server 1 after 960 ms",
    },
    {
      name: "gives the last server its whole timeout in a single attempt",
      given: [dead, always({ afterMs: 4_500 })],
      options: ["attempts:1"],
      want: "server 1 after 5500 ms",
    },
    {
      name: "uses only TCP with use-vc",
      given: [(_name, _count, transport) => (transport === "tcp" ? "error" : {}), quick],
      options: ["use-vc"],
      want: "server 1 after 20 ms",
    },
  ];
  for (const { name, given, options, want } of cases) {
    it(name, async () => {
      const { ask, forwarder, clock, channels } = setUp(given, options);
      assert.equal(await ask("a.test"), want);
      forwarder.close();
      assert.deepEqual([channels.size, clock.pending], [0, 0]);
    });
  }

  it("asks by UDP for a TCP client if the server has no TCP", async () => {
    const { ask } = setUp([(_name, _count, transport) => (transport === "tcp" ? "error" : {})]);
    assert.equal(await ask("a.test", "tcp"), "server 0 after 20 ms");
  });

  it("skips a dead server until it is back, also for NXDOMAIN", async () => {
    const servers: Server[] = [dead, (name) => ({ code: name === "unknown" ? 3 : 0 })];
    const { ask, clock } = setUp(servers);
    await ask("a.test");
    assert.equal(await ask("b.test"), "server 1 after 310 ms");
    assert.equal(await ask("unknown"), "code 3 after 310 ms");
    servers[0] = always({ afterMs: 2_500 });
    await clock.run(3_500);
    assert.equal(await ask("b.test"), "server 0 after 2500 ms");
  });

  it("skips a server whose errors come only after the ARP timeout, until it is back", async () => {
    const servers: Server[] = [always("lateError"), quick];
    const { ask, clock, channels } = setUp(servers);
    assert.equal(await ask("a.test"), "server 1 after 3000 ms");
    assert.equal(await ask("b.test"), "server 1 after 310 ms");
    servers[0] = always({ afterMs: 2_500 });
    await clock.run(11_000);
    assert.equal(await ask("b.test"), "server 0 after 2500 ms");
    assert.deepEqual([channels.size, clock.pending], [0, 0]);
  });

  it("keeps the precedence of a server that answers only its own zones", async () => {
    const corp: Server = (name) => (name === "corp" ? { afterMs: 900 } : "drop");
    const { ask } = setUp([corp, always({ code: 3 })]);
    await ask("corp");
    assert.equal(await ask("a.test"), "code 3 after 4800 ms");
    assert.equal(await ask("corp"), "server 0 after 900 ms");
  });

  it("learns nothing from a name for which a server is silent", async () => {
    const { ask } = setUp([(name) => (name === "lame" ? "drop" : { afterMs: 2_500 }), quick]);
    assert.equal(await ask("lame"), "server 1 after 4800 ms");
    assert.equal(await ask("a.test"), "server 0 after 2500 ms");
  });

  it("notices the late answer of a server that drops probes", async () => {
    const { ask } = setUp([(name) => (name === "corp" ? { afterMs: 900 } : "drop"), quick]);
    await ask("a.test");
    await ask("corp");
    assert.equal(await ask("corp"), "server 0 after 900 ms");
  });

  it("stops probing a server that is no longer used", async () => {
    const { ask, clock, channels } = setUp([dead, quick]);
    await ask("a.test");
    assert.equal(channels.size, 1);
    await clock.run(600_000);
    assert.deepEqual([channels.size, clock.pending], [0, 0]);
  });
});

describe("a health check", () => {
  it("does not count a stall of this process as the server's silence", async () => {
    const timers = new FakeClock();
    let stalledMs = 0;
    const clock = partOf<Clock>({
      monotonic: () => timers.monotonic() + stalledMs,
      setTimer: (delayMs, fn) => timers.setTimer(delayMs, fn),
    });
    const health = new HealthChecks(() => ({ send() {}, resend() {}, close() {} }), clock);
    health.start("server");
    stalledMs = 6_000;
    // The overdue timers fire before the response to the probe is read.
    assert.equal(health.isDown("server", 4_800), false);
    await timers.run(1_000);
    assert.equal(health.isDown("server", 4_800), false);
    await timers.run(3_800);
    assert.equal(health.isDown("server", 4_800), true);
  });
});

describe("the options of resolv.conf", () => {
  it("begins with any server if they rotate", () => {
    const random = seededRandom(1);
    const upstreams = { servers: ["a", "b", "c"], options: ["rotate"] };
    const orders = Array.from({ length: 30 }, () =>
      forwardSettings(upstreams, random).servers.map(({ address }) => address),
    );
    assert.deepEqual(new Set(orders.map(String)), new Set(["a,b,c", "b,c,a", "c,a,b"]));
  });

  it("gives no server longer than the first", () => {
    const { servers } = forwardSettings({ servers: ["a", "b", "c"], options: [] }, seededRandom(1));
    assert.deepEqual(
      servers.map(({ timeoutMs }) => timeoutMs),
      [4_800, 2_800, 4_800],
    );
  });

  it("knows which ones make a client wait longer", () => {
    const options = ["timeout:1", "timeout:x", "timeout:8", "attempts:2", "attempts:3", "ndots:9"];
    assert.deepEqual(options.filter(extendsWait), ["timeout:8", "attempts:3"]);
  });
});
