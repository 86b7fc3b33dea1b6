import assert from "node:assert/strict";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { runIn } from "../../../src/network/kernel/commands.ts";
import type { NetworkState, OverlayEndpoint } from "../../../src/overlay/state/network-state.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { OverlayHost } from "../../support/networks/overlay-host.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import { until } from "../../support/until.ts";

const networkId = "web";

describe("overlay networks on a slow node", function () {
  this.timeout(30_000);
  let made: TestNetwork;
  let overlay: OverlayHost;

  before(async () => {
    made = await createHosts(1);
    const host = must(made.hosts[0], "the host");
    // On this node, changing forwarding entries takes a second, and deleting conntrack entries a third of a second.
    for (const [program, seconds] of [
      ["bridge", 1],
      ["conntrack", 0.3],
    ]) {
      const slow = join(host.stateDir, String(program));
      writeFileSync(slow, `#!/bin/sh\nsleep ${seconds}\nPATH=$REAL_PATH exec ${program} "$@"\n`);
      chmodSync(slow, 0o755);
    }
    const { PATH: REAL_PATH } = process.env;
    const PATH = `${host.stateDir}:${REAL_PATH}`;
    overlay = new OverlayHost(host, { ...process.env, PATH, REAL_PATH });
    const options = { execRoot: host.stateDir, dataPathAddress: host.ip, upstreams: [] };
    await overlay.call("start", options);
  });

  after(async () => {
    await overlay?.call("removeAll").catch(() => {});
    await overlay?.kill();
    await made?.destroy();
  });

  /** A state with `count` tasks of a service on another node. */
  function stateWith(tasks: number): NetworkState {
    const endpoints = Array.from(
      { length: tasks },
      (_, index): OverlayEndpoint => ({
        id: `${networkId}/task${index}`,
        networkId,
        taskId: `task${index}`,
        serviceId: "service",
        address: `10.5.0.${100 + index}/24`,
        dataPathAddress: "192.0.2.9",
        serving: true,
        local: false,
      }),
    );
    const network = {
      id: networkId,
      name: networkId,
      vni: 5001,
      subnet: "10.5.0.0/24",
      gateway: "",
      internal: false,
      ingress: false,
      vxlanPort: 4789,
      nodeAddress: "",
    };
    const virtualIps = [{ networkId, address: "10.5.0.2/24" }];
    return {
      networks: [network],
      endpoints,
      services: [{ id: "service", name: "web", virtualIps, ports: [] }],
    };
  }

  it("send nothing to a new endpoint before it is reachable", async () => {
    await overlay.call("apply", stateWith(1));
    const attachments = [{ networkId, address: "10.5.0.10/24" }];
    const options = { hostPorts: [], external: false };
    const request = { id: "client", attachments, options };
    const { namespacePath } = await overlay.call("createSandbox", request);
    const second = overlay.call("apply", stateWith(2));
    await pause(300);
    const third = overlay.call("apply", stateWith(3)); // The second state is being applied.
    const network = namespacePath.replace("client", `net-${networkId}`);
    const script = `until nsenter --net=${namespacePath} nft list ruleset | grep -q 10.5.0.102; do :; done
      nsenter --net=${network} bridge fdb show | grep -c "^02:42.* dst 192.0.2.9"`;
    const { stdout } = await tryCommand("sh", ["-c", script]);
    assert.equal(stdout.trim(), "3", "forwarding entries when the third endpoint is balanced to");
    await Promise.all([second, third]);
  });

  it("redirect unanswered connections quickly, even if many endpoints stop serving", async () => {
    await overlay.call("apply", stateWith(30));
    const attachments = [{ networkId, address: "10.5.0.11/24" }];
    const request = { id: "caller", attachments, options: { hostPorts: [], external: false } };
    const { namespacePath } = await overlay.call("createSandbox", request);
    const sides =
      "--orig-src 10.5.0.11 --orig-dst 10.5.0.2 --reply-src 10.5.0.129 --reply-dst 10.5.0.11";
    const ports = "--sport 1000 --dport 80 --reply-port-src 80 --reply-port-dst 1000";
    const flow = `-p tcp --state SYN_SENT --timeout 100 ${sides} ${ports}`;
    await runIn(namespacePath, "conntrack", ["-I", ...flow.split(" ")]);
    await overlay.call("apply", stateWith(1));
    await until("the flow is forgotten", 5_000, async () => {
      return !(await runIn(namespacePath, "conntrack", ["-L"])).stdout.includes("10.5.0.129");
    });
  });
});
