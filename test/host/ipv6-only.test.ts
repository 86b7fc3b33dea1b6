import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { must } from "../../src/base/assert.ts";
import { inNetworkNamespace } from "../../src/base/kernel/linux.ts";
import { laptopLink } from "../support/machines/machine-process.ts";
import type { MachineNetwork } from "../support/machines/machines.ts";
import { awaitDaemon, createStockMachines } from "../support/machines/stock-machines.ts";
import { advertisementScript } from "../support/networks/dual-stack-hosts.ts";
import { remoteAddress } from "../support/networks/ipv6-only-hosts.ts";
import { until } from "../support/until.ts";
import { dockerCli } from "./hosts.ts";
import { runOnLaptop, slowMs } from "./laptop.ts";

/** The prefix 2001:db8:N::/64 for SLAAC, as an option of a router advertisement (RFC 4861, section 4.6.2). */
const prefixOption = (n: string) =>
  `030440c000000e1000000e100000000020010db800${n}${"0".repeat(20)}`;

// This has a machine of its own, because the other checks need IPv4. The laptop is the machine's router.
describe("Skep on stock Debian 13 with only IPv6", function () {
  this.timeout(3 * slowMs);
  const server = createServer((socket) =>
    socket.on("error", () => {}).end(socket.remoteAddress ?? ""),
  );
  let network: MachineNetwork | undefined;

  before(async function () {
    this.timeout(3_600_000); // The machine may have to be made first.
    network = await createStockMachines(["trixie"]);
  });
  after(async () => {
    server.close();
    await network?.destroy();
  });

  it("connects containers and tasks to the outside through firewalld, and keeps following SLAAC", async () => {
    const machines = must(network, "the machines");
    const run = (script: string) =>
      must(machines.machines[0], "a machine").run(`set -e\n${script}`, slowMs);
    const learnsPrefix = (n: string) =>
      until(
        `the prefix ${n}`,
        slowMs,
        async () => {
          const script = advertisementScript(laptopLink, "ff02::1", prefixOption(n));
          await runOnLaptop(machines, 'python3 -c "$SCRIPT"', { SCRIPT: script });
          return (await run("ip -6 address show dev eth0 -tentative")).includes(`2001:db8:${n}:`);
        },
        2000,
      );
    await runOnLaptop(
      machines,
      `echo 1 >/proc/sys/net/ipv6/conf/${laptopLink}/forwarding
      for ip in fe80::77/64 ${remoteAddress}/128; do ip address add $ip dev ${laptopLink} nodad; done
      ip route add 2001:db8:76::/47 dev ${laptopLink}`,
    );
    // Without an address, `listen` creates its socket before it returns.
    await once(
      inNetworkNamespace(machines.laptopNamespace, () => server.listen(7000)),
      "listening",
    );
    await run(`sed -i /^Address=/d /etc/systemd/network/eth0.network
      networkctl reload; while ip -4 address show dev eth0 | grep -q inet; do sleep 1; done`);
    await learnsPrefix("76");
    await run(`apt-get update -q
      DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /media/payload/skep.deb
      ${awaitDaemon}
      skep image load -i /media/payload/nginx:1.27.tar
      skep swarm init
      ${dockerCli} run -d --name one nginx:1.27
      skep service create -d --name web nginx:1.27
      until [ "$(${dockerCli} ps -q | wc -l)" = 2 ]; do sleep 2; done`);
    const sources = () =>
      run(`for id in $(${dockerCli} ps -q); do
        until ${dockerCli} exec $id nc -w 9 ${remoteAddress} 7000 | grep :; do sleep 2; done
      done`);
    assert.match(await sources(), /^(2001:db8:76:.*\n){2}$/);
    await learnsPrefix("77");
    await run(`systemctl start firewalld
      until journalctl -u skepd | grep -q 'added the containers. links to a zone'; do sleep 3; done`);
    assert.match(await sources(), /^(2001:db8:7[67]:.*\n){2}$/);
    const report = await run("skep system doctor || true");
    assert.match(report, /note: this host is IPv6-only/);
    assert.match(report, /firewalld refuses 2377\/tcp/);
  });
});
