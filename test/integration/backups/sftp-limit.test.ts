import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";
import { type SftpServer, startSftp } from "../../support/volumes/repositories.ts";

// Like ufw's `limit`, this refuses the sixth connection in 30 s.
const firewall = `table inet limited {
  chain input {
    type filter hook input priority 0
    tcp dport 2222 tcp flags syn limit rate over 1/minute burst 5 packets counter reject with tcp reset
  }
}`;
const volumes = ["db", "mail", "logs"];

// Each case continues with what the one before has left.
describe("an SFTP repository that limits logins", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let server: SftpServer;
  const at = (name: string) => join(cluster.first.host.stateDir, name);
  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const inHost = (...args: string[]) => cluster.first.host.exec(args);
  const connections = () => inHost("ss", "-Htnp", "state", "established", "dport", "2222");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    server = await startSftp(cluster.first.host);
    writeFileSync(at("password"), "password");
    writeFileSync(at("key"), server.privateKey);
    for (const name of ["password", "key"]) await run(`secret create ${name} ${at(name)}`);
    for (const name of volumes) {
      await run(
        `service create --name=${name} --stop-grace-period=0s --mount=src=${name},dst=/data ${scriptImage.tag} sleep 9999`,
      );
      writeFileSync(at(`d/volumes/${name}/_data/file`), name);
    }
    await cluster.first.host.exec(["nft", "-f", "-"], firewall);
  });
  after(() => cluster?.destroy());

  it("is set, takes three backups at once and restores one, without a refused login", async () => {
    await run(
      `swarm repository set ${server.location} --password-secret=password --sftp-key-secret=key --sftp-host-key=${server.hostKeyFile}`,
    );
    await Promise.all(volumes.map((name) => run(`volume backup ${name}`)));
    writeFileSync(at("d/volumes/db/_data/file"), "changed");
    await run("volume restore db");
    assert.equal(await run("service exec db cat /data/file"), "db");
    assert.match(await inHost("nft", "list", "table", "inet", "limited"), /counter packets 0 /);
    assert.ok((await connections()).trim().split("\n").length <= 2);
  });

  it("is reached again after its connections were killed", async () => {
    await inHost("nft", "delete", "table", "inet", "limited");
    const pids = [...(await connections()).matchAll(/pid=(\d+)/g)].map(([, pid]) => Number(pid));
    assert.ok(pids.length > 0);
    for (const pid of pids) process.kill(pid, "SIGKILL");
    await run("volume backup mail");
  });

  it("does not report backups as deleted that the server has kept", async () => {
    await run("service rm logs");
    await until("the volume is removed", 60_000, () =>
      run("volume rm --cluster logs").then(Boolean, () => false),
    );
    // Files can be added to such a folder, but not removed.
    execFileSync("chattr", ["+a", join(server.folder, "snapshots")]);
    const forget = ["-H", `unix://${cluster.first.socket}`, "volume", "forget", "logs", "--yes"];
    // restic 0.14 repeats the removal ten times, with random pauses that add up to as much as 85 s.
    const result = await tryCommand(binaries.skep, forget, { timeoutMs: 280_000 }).finally(() =>
      execFileSync("chattr", ["-a", join(server.folder, "snapshots")]),
    );
    assert.match(
      failed("forget", result),
      /does not let backups be deleted|access to the repository .* is denied/,
    );
    const left = await getJson<VolumeBackupJson[]>(cluster.first, "/swarm/volumes/logs/backups");
    assert.equal(left.length, 1);
  });

  it("has no connection left when the node is idle", async () => {
    await run("swarm repository unset");
    await until("no connection", 90_000, async () => (await connections()) === "", 1_000);
  });
});
