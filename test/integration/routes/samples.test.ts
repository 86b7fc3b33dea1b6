import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, createServer, request, type Server } from "node:http";
import { must } from "../../../src/base/assert.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import {
  parseSamples,
  samplesCommand,
} from "../../../src/platform/sites/worker/proxy/plans/samples.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";

for (const version of haproxyVersions) {
  describe(`the samples of HAProxy ${version}`, function () {
    this.timeout(600_000);
    const agent = new Agent({ keepAlive: true });
    let network: TestNetwork;
    let task: Server;
    let proxy: PlainProxy;

    const read = async () =>
      parseSamples(await sendHaproxyCommand(proxy.socketPath, samplesCommand));
    const visit = async (method: string, path: string, from = "192.0.2.1", browser = "") => {
      const headers = {
        host: "a.test",
        "x-forwarded-for": from,
        ...(browser && { "user-agent": browser }),
      };
      const call = request({
        host: "127.0.0.1",
        port: proxy.ports.http,
        agent,
        method,
        path,
        headers,
      });
      const [answer] = await once(call.end(), "response");
      await answer.toArray();
    };

    before(async () => {
      network = await createHosts(1);
      const host = must(network.hosts[0], "a host");
      task = createServer(({ url, socket }, answer) => {
        if (url === "/close") socket.destroy();
        else answer.writeHead(url === "/" ? 200 : 500).end();
      }).listen({ fd: bindInNamespace(`/run/netns/${host.name}`, "tcp", "127.0.0.1", 8000) });
      const settings = { trustedProxies: ["127.0.0.1/32"] };
      proxy = await startPlainProxy(host, { version, routes: "a.test:8000,http=serve", settings });
      await read();
    });
    after(async () => {
      agent.destroy();
      await proxy?.stop();
      task?.close();
      await network?.destroy();
    });

    it("tell the clients of a trusted proxy apart, and name what has failed", async () => {
      await visit("GET", "/");
      await visit("GET", "/", "2001:db8::1");
      await visit("GET", "/api/v1/4711/a;b|c?token=secret", "192.0.2.1", "other");
      await visit("POST", "/pay");
      await visit("POST", "/close", "2001:db8::1");
      const samples = await read();
      const clients = [...new Set(samples.map(({ client }) => client))];
      assert.deepEqual(
        samples.map(
          (sample) => `${sample.taskId} ${clients.indexOf(sample.client)} ${sample.request}`,
        ),
        ["t 0 ", "t 1 ", "t 2 GET /api/v1/*/*", "t 0 POST /pay", "t 1 POST /close"],
      );
      assert.deepEqual(await read(), []);
    });

    it("are limited", async () => {
      for (let n = 0; n < 100; n += 1) await visit("GET", "/long".repeat(100));
      const { length } = await read();
      assert.ok(length >= 32 && length <= 64, `${length} samples`);
    });
  });
}
