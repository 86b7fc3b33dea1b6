import assert from "node:assert/strict";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import type { Server } from "node:net";
import { must } from "../../../src/base/assert.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import {
  type CheckAction,
  checkCommands,
} from "../../../src/platform/sites/worker/proxy/plans/health-checks.ts";
import {
  type Observation,
  observe,
} from "../../../src/platform/sites/worker/traffic/ejection/observations.ts";
import { countsCommand, readRows } from "../../../src/platform/sites/worker/traffic/read-counts.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";
import { until } from "../../support/until.ts";

const configured = "a.test:8000;b.test:8001,protocol=h2c";
const added = "*.c.test:8002;d.test:8003,protocol=grpc";

for (const version of haproxyVersions) {
  describe(`the health checks of HAProxy ${version}, for configured and added servers`, function () {
    this.timeout(600_000);
    const hosts = new Set<string | undefined>();
    let behavior: number | "hang" | "close" = 404;
    let network: TestNetwork;
    let tasks: Server[] = [];
    let proxy: PlainProxy;

    const rows = async () =>
      readRows(await sendHaproxyCommand(proxy.socketPath, countsCommand), () => "s").filter(
        ({ taskId }) => taskId === "t",
      );
    const send = async (action: CheckAction) => {
      const commands = (await rows()).flatMap(({ name }) => checkCommands[action](name));
      assert.equal((await sendHaproxyCommand(proxy.socketPath, commands.join(";"))).trim(), "");
    };
    const untilAll = async (health: Observation["health"], check: Observation["check"]) => {
      const wanted = tasks.map(() => `${health} ${check}`).join();
      let found = "";
      const matches = async () => {
        found = (await rows())
          .map((row) => observe(row, { before: new Map(), after: new Map() }, undefined))
          .map((observed) => `${observed.health} ${observed.check}`)
          .join();
        return found === wanted;
      };
      await until(wanted, 20_000, matches, 200).catch(() => assert.equal(found, wanted));
    };

    before(async () => {
      network = await createHosts(1);
      const host = must(network.hosts[0], "a host");
      tasks = [8000, 8001, 8002, 8003].map((port) => {
        const server: Server = port % 2 ? createHttp2Server() : createServer();
        server.on("request", ({ headers, socket }, answer) => {
          hosts.add(headers.host ?? headers[":authority"]);
          if (behavior === "close") socket.destroy();
          else if (behavior !== "hang") answer.writeHead(behavior).end();
        });
        return server.listen({
          fd: bindInNamespace(`/run/netns/${host.name}`, "tcp", "127.0.0.1", port),
        });
      });
      proxy = await startPlainProxy(host, { version, routes: configured });
      await proxy.change(`${configured};${added}`);
    });

    after(async () => {
      await proxy?.stop();
      for (const task of tasks) task.close();
      await network?.destroy();
    });

    it("are off at first", async () => {
      await untilAll("unchecked", "none");
      assert.equal(hosts.size, 0);
    });

    it("name the route's host, and accept any status", async () => {
      await send("check");
      await untilAll("up", "passed");
      assert.deepEqual(hosts, new Set(["a.test", "b.test", "www.c.test", "d.test"]));
    });

    it("end a hold that is not renewed", async () => {
      behavior = 500;
      await send("hold");
      for (const { status } of await rows()) assert.match(status, /^DOWN/);
      await untilAll("up", "error");
    });

    it("tell a task that hangs from one that closes or refuses connections", async () => {
      behavior = "hang";
      await untilAll("down", "timeout");
      behavior = "close";
      await untilAll("down", "invalid");
      for (const task of tasks) task.close();
      await untilAll("down", "refused");
    });

    it("leave the servers up when they are turned off", async () => {
      await send("restore");
      await untilAll("unchecked", "none");
    });
  });
}
