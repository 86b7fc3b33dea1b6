import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { lookUpSites } from "../../src/platform/problems/manager/risks/look-up-sites.ts";
import { aService } from "../support/fakes/builders.ts";
import { createMemoryStore } from "../support/fakes/memory-proposer.ts";

describe("the addresses of sites", () => {
  it("come from DNS, and are unknown for names that are reserved or get no answer", async () => {
    const { store, seed, clock } = createMemoryStore();
    for (const host of ["*.example.com", "mute.example.org", "shop.test"]) {
      seed(
        "service",
        aService({
          id: host,
          spec: { annotations: { name: host, labels: { "skep.routes": `${host}:80` } } },
        }),
      );
    }
    const server = createSocket("udp4", (query, peer) => {
      const question = query.subarray(12, query.indexOf(0, 12) + 5);
      const header = [...query.subarray(0, 2), 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
      const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 1];
      if (!question.includes("mute"))
        server.send(Buffer.from([...header, ...question, ...record]), peer.port, peer.address);
    });
    await once(server.bind(0, "127.0.0.1"), "listening");
    const servers = async () => [`127.0.0.1:${server.address().port}`];
    const sites = await lookUpSites(store.view(), clock, servers).finally(() => server.close());
    assert.deepEqual(Object.fromEntries(sites), {
      "*.example.com": ["192.0.2.1"],
      "mute.example.org": [],
      "shop.test": [],
    });
  });
});
