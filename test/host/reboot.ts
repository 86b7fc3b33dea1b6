import assert from "node:assert/strict";
import type { MachineNetwork } from "../support/machines/machines.ts";
import { fetchFrom, type Hosts } from "./hosts.ts";
import { runOnLaptop, slowMs } from "./laptop.ts";

/** systemd gives up waiting after 90 seconds. */
const shutdownMsMax = 60_000;

/** Needs the laptop's context, the service "web" on port 8080, and the container "one" on port 8081 of each host. */
export function checkReboot(hosts: () => Hosts, network: () => MachineNetwork): void {
  it("obeys node reboot without waiting for containers, and has them back after the boot", async function () {
    this.timeout(slowMs);
    const { debian12, debian13 } = hosts();
    // The machines start sshd only on demand. `systemctl enable` would reload all units, which takes long.
    await debian13.run(
      "ln -sf /usr/lib/systemd/system/ssh.service /etc/systemd/system/multi-user.target.wants/",
    );
    // The shell puts the time before each line.
    const reboot =
      '{ skep node reboot host2 2>&1 || echo FAILED; } | while read -r line; do echo "$(date +%s) $line"; done';
    const command = runOnLaptop(network(), reboot).then((text) => {
      assert.match(text, /host2 is back\n[\s\S]*Rebooted: host2\.\n/);
      return text;
    });
    const [{ resetAtMs }, output] = await Promise.all([debian13.awaitReboot(), command]);
    const shutdownMs = resetAtMs - 1000 * Number(/(\d+) host2: rebooting/.exec(output)?.[1]);
    assert.ok(shutdownMs < shutdownMsMax, `going down took ${Math.round(shutdownMs / 1000)} s`);
    // Only the second host can run this service, so that must be active again.
    await debian12.run(
      "skep service create -d --no-resolve-image --constraint node.hostname==host2 -p 8082:80 nginx:1.28",
    );
    assert.equal(await fetchFrom(debian12, "http://host2:8082/"), "1.28\n");
    const [off, on] = [shutdownMs, Date.now() - resetAtMs].map((ms) => Math.round(ms / 1000));
    process.stdout.write(`      shutdown: ${off} s; boot until a task answers: ${on} s\n`);
    assert.equal(await fetchFrom(debian12, "http://host2:8081/"), "1.27\n");
    assert.equal(await fetchFrom(debian12, "http://host2:8080/"), "1.27\n");
  });
}
