import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import {
  confirmCommand,
  peerCommands,
} from "../../../src/platform/sites/worker/proxy/plans/peers.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";
import { until } from "../../support/until.ts";

/** As an age: the routes stay up to date for the whole test. */
const current = -3_600_000;

for (const version of haproxyVersions) {
  describe(`two proxies of HAProxy ${version}`, function () {
    this.timeout(300_000);
    let network: TestNetwork;
    const proxies: PlainProxy[] = [];

    async function tell(index: number, ageMs: number, ...more: string[]): Promise<void> {
      const addresses = [must(network.hosts[1 - index], "the other host").ip];
      const peers = {
        addresses,
        hasUnreached: more.length > 0,
        needsPeers: true,
        isOutnumbered: false,
      };
      const commands = [
        "experimental-mode on",
        confirmCommand(ageMs),
        ...peerCommands(peers),
        ...more,
      ];
      await sendHaproxyCommand(must(proxies[index], "a proxy").socketPath, commands.join(";"));
    }

    async function visit(path = "/", ...flags: string[]): Promise<string> {
      const url = `https://127.0.0.1:${proxies[0]?.ports.https}${path}`;
      const common = [
        "-skm30",
        "--noproxy",
        "*",
        "-HHost:a.test",
        "-w%{http_code} %{redirect_url}",
      ];
      return (await tryCommand("curl", [...common, ...flags, url])).stdout;
    }
    const untilAnswer = (text: string, path?: string) =>
      until(text, 60_000, async () => (await visit(path)).includes(text), 200);

    before(async () => {
      network = await createHosts(2);
      // The target of the redirect shows which of them has judged a request.
      for (const [index, host] of network.hosts.entries()) {
        const routes = `a.test,redirect=by${index}.test,allow=127.0.0.1`;
        proxies.push(await startPlainProxy(host, { version, routes }));
      }
    });
    after(async () => {
      for (const proxy of proxies) await proxy.stop();
      await network?.destroy();
    });

    for (const [name, ownMs, otherMs, want] of [
      ["pass requests to the one that is up to date", 5_000, current, 1],
      ["keep them when both have lost the leader together", 30_000, 5_000, 0],
      ["pass them to the one that has lost it much later", 600_000, 5_000, 1],
      ["keep them when both are up to date", current, current, 0],
    ] as const) {
      it(name, async () => {
        await Promise.all([tell(0, ownMs), tell(1, otherMs)]);
        await untilAnswer(`https://by${want}.test/`);
        assert.equal(
          await visit("/", "-HContent-Type:application/grpc"),
          `308 https://by${want}.test/`,
        );
        assert.match(await visit("/", "--interface", "127.0.0.2"), /403 $/);
        assert.match(await visit("/.well-known/skep/health"), /200 $/);
      });
    }

    it("pass those of a route whose tasks are not reached", async () => {
      await tell(0, current, "add map unreached.map b0 1");
      await untilAnswer("https://by1.test/");
    });

    it("fail the health check of the one that needs the other, when that is gone", async () => {
      await tell(0, 5_000);
      await proxies[1]?.stop();
      await untilAnswer("503", "/.well-known/skep/health");
    });
  });
}
