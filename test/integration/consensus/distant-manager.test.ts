import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { must } from "../../../src/base/assert.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";

describe("a distant manager whose name has addresses of both families", function () {
  this.timeout(120_000);
  let network: TestNetwork;

  after(() => network?.destroy());

  it("is reached without a route for IPv6, by nodes and by hosts that join", async () => {
    network = await createHosts(1);
    const host = must(network.hosts[0], "a host");
    // gRPC takes "dns:2377" for a target of its own syntax, unless it is told otherwise.
    const names = ["distant.test", "dns"];
    const lines = names.flatMap((name) =>
      ["2001:db8::1", "127.0.0.1", "2001:db8::2"].map((ip) => `${ip} ${name}\n`),
    );
    const hosts = join(host.stateDir, "hosts");
    writeFileSync(hosts, lines.join(""));
    const script = 'mount --bind "$0" /etc/hosts && RESOLV_MULTI=on exec "$@"';
    const main = fileURLToPath(
      new URL("../../support/cluster/distant-manager-main.js", import.meta.url),
    );
    const program = [process.execPath, main, ...names];
    const output = await host.exec(["unshare", "--mount", "sh", "-c", script, hosts, ...program]);
    assert.deepEqual(output.split("\n"), Array(4).fill("answered"));
  });
});
