import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import dns2 from "dns2";
import {
  boundPort,
  listenOn,
  socketInNamespace,
} from "../../../src/base/kernel/namespace-socket.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { Forwarder } from "../../../src/dns/handlers/forward.ts";
import { SandboxResolver } from "../../../src/dns/sandbox-resolver.ts";
import { writeAnswer } from "../../../src/dns/wire.ts";
import type { Zone } from "../../../src/dns/zone.ts";
import { buildZone } from "../../support/builds/build-zone.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { partOf } from "../../support/tables.ts";

const ip = "127.0.0.1";

function zoneWith(...hosts: number[]): Zone {
  return buildZone({
    attachments: [{ networkId: "n1", address: "10.0.0.2/16", aliases: [] }],
    networks: [{ id: "n1", name: "front", internal: false, subnet: "10.0.0.0/16" }],
    services: [],
    ownNames: [],
    endpoints: hosts.map((host) => ({
      networkId: "n1",
      taskId: `t${host}`,
      taskName: `web.${host}`,
      serviceId: "s1",
      serviceName: "web",
      address: `10.0.1.${host}/16`,
      aliases: ["web"],
      serving: true,
    })),
  });
}

describe("a sandbox's resolver, asked the same question again,", () => {
  let zone: Zone;
  let server: SandboxResolver;
  let port: number;

  beforeEach(() => {
    zone = zoneWith();
    const [udp, tcp] = [
      socketInNamespace(undefined, "udp", 4),
      socketInNamespace(undefined, "tcp", 4),
    ];
    listenOn(udp, ip, 0);
    listenOn(tcp, ip, 0);
    let forwarded = 0;
    const forwarder = partOf<Forwarder>({
      async forward(query) {
        forwarded += 1;
        const records = [{ type: "A", address: `192.0.2.${forwarded}` } as const];
        return writeAnswer(query, { code: 0, records, ttlSeconds: 0 });
      },
    });
    server = new SandboxResolver(
      { udp, tcp },
      {
        zone: () => zone,
        upstreams: () => ({ servers: [], options: [] }),
        forwarder,
        forwardsFromHost: true,
        log: silentLogger,
        clock: new FakeClock(),
      },
    );
    server.listen();
    port = boundPort(udp, ip);
  });
  afterEach(() => server.close());

  /** Sends the same bytes for the same name, and never caches or retries. */
  async function ask(name: string) {
    const socket = createSocket("udp4");
    const { Packet } = dns2;
    socket.send(
      new Packet(new Packet.Question(name, Packet.TYPE.A, Packet.CLASS.IN)).toBuffer(),
      port,
      ip,
    );
    const [response] = await once(socket, "message");
    socket.close();
    return Packet.parse(response).answers.map(({ address, ttl }) => `${address} for ${ttl} s`);
  }

  it("does not repeat an upstream answer whose TTL has ended", async () => {
    assert.deepEqual(await ask("outside.test"), ["192.0.2.1 for 0 s"]);
    assert.deepEqual(await ask("outside.test"), ["192.0.2.2 for 0 s"]);
  });

  it("follows a task that was replaced, and lets clients cache it only briefly", async () => {
    for (const host of [1, 2]) {
      zone = zoneWith(host);
      for (const time of ["first", "second"])
        assert.deepEqual(await ask("web"), [`10.0.1.${host} for 3 s`], `the ${time} time`);
    }
  });

  it("rotates the addresses", async () => {
    zone = zoneWith(1, 2);
    const first = await ask("web");
    assert.equal(first.length, 2);
    assert.deepEqual(await ask("web"), first.toReversed());
  });

  it("names every address in turn, if they do not fit into one answer", async () => {
    const hosts = Array.from({ length: 40 }, (_, at) => at + 1);
    zone = zoneWith(...hosts);
    assert.ok((await ask("web")).length < hosts.length);
    const named = new Set<string>();
    for (const _host of hosts) for (const address of await ask("web")) named.add(address);
    assert.equal(named.size, hosts.length);
  });
});
