import assert from "node:assert/strict";
import { awaitDaemon } from "../support/machines/stock-machines.ts";
import { beginEarly, dockerCli, type Hosts } from "./hosts.ts";
import { slowMs } from "./laptop.ts";

/** Begins an upgrade of the first host, while earlier checks use the other one. */
export function checkUnpacking(hosts: () => Hosts): void {
  const unpack = "nice dpkg --unpack /media/payload/skep.deb && systemctl is-active skepd";
  const output = beginEarly(() => hosts().debian12, unpack);

  it("leaves the daemon of the other host running while a new package is unpacked", async () => {
    assert.match(await output(), /^active$/m);
  });
}

/** Completes the upgrade of the first host, which restarts its daemon. */
export function checkUpgrade(hosts: () => Hosts): void {
  it("keeps open connections and containers over an upgrade of the package", async function () {
    this.timeout(slowMs);
    const { debian12, debian13 } = hosts();
    const inspectStart = `${dockerCli} inspect --format '{{.State.StartedAt}}' one`;
    const startedAt = await debian12.run(inspectStart);
    // The other host begins a request before the upgrade and ends it afterwards. Headers keep the web server waiting.
    const slowRequest = `set -e
      exec 3<>/dev/tcp/host1/8081
      printf 'GET / HTTP/1.0\\r\\n' >&3
      touch /tmp/connected
      until [ -e /tmp/upgraded ]; do printf 'A: b\\r\\n' >&3; sleep 2; done
      printf '\\r\\n' >&3
      cat <&3`;
    const answer = debian13.run(slowRequest, slowMs);
    await debian13.run("until [ -e /tmp/connected ]; do sleep 0.2; done");
    await debian12.run(`dpkg --configure skep && ${awaitDaemon}`, slowMs);
    await debian13.run("touch /tmp/upgraded");
    assert.match(await answer, /1\.27\n$/);
    assert.equal(await debian12.run(inspectStart), startedAt);
  });
}

/** Leaves nothing of Skep on the second host. */
export function checkRemoval(hosts: () => Hosts): void {
  it("keeps data when the package is removed, and only the volumes' files when it is purged", async () => {
    const { debian13 } = hosts();
    await debian13.run(`${dockerCli} volume create kept; ${dockerCli} volume create empty
      echo rows > /var/lib/skep/volumes/kept/_data/table; dpkg --remove skep`);
    assert.match(await debian13.run("ls /var/lib/skep/volumes"), /^kept$/m);
    const purged = await debian13.run("dpkg --purge skep");
    assert.match(
      purged,
      /stay in \/var\/lib\/skep\/volumes:\n( {2}.*\n)* {2}kept\n( {2}.*\n)*.*run: rm -r \/var\/lib\/skep\/volumes/,
    );
    const left = await debian13.run(
      "cd /var/lib/skep; ls -A; ls volumes | grep -xE 'kept|empty'; cat volumes/kept/_data/table",
    );
    assert.equal(left, "volumes\nkept\nrows\n");
    await debian13.run("rm -r /var/lib/skep");
    assert.equal(await debian13.run("pgrep -l conmon; ip -br link | grep ^sk; true"), "");
  });
}
