import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import type { Hosts } from "./hosts.ts";

const slowMs = 300_000;
const data = "/var/lib/skep/volumes/db-data/_data";

/**
 * Needs a cluster of both hosts. These have what other test hosts lack: cgroup v2 alone, the daemon's systemd unit, and two
 * versions of rsync and restic. A real database would take minutes only to be loaded, so the task writes numbered rows.
 */
export function checkVolumes(hosts: () => Hosts): void {
  const onManager = (command: string) => hosts().debian12.run(command, slowMs);
  const isWriting = async (name: keyof Hosts): Promise<void> => {
    const read = async () =>
      (await hosts()[name].run(`cat ${data}/rows; true`)).split("\n").slice(0, -1);
    const before = (await read()).length;
    await until(`new rows on ${name}`, slowMs, async () => (await read()).length > before, 2_000);
    const rows = (await read()).map(Number);
    assert.deepEqual(
      rows,
      rows.map((_, at) => at + 1),
    );
  };

  it("moves a volume from Debian 12 to 13, backs it up there by SFTP, and restores it on 12", async function () {
    this.timeout(3 * slowMs);
    const writer =
      "touch /v/rows; n=$(wc -l </v/rows); while :; do n=$((n + 1)); echo $n >>/v/rows; sleep 2; done";
    await onManager(`set -e
      ssh-keygen -q -t ed25519 -N '' -f /root/backup-key
      cat /root/backup-key.pub >>/root/.ssh/authorized_keys
      skep volume create db-data
      echo kept >${data}/mark
      skep service create -d --no-resolve-image --name db --mount source=db-data,target=/v --stop-signal KILL \\
        --entrypoint sh nginx:1.27 -c '${writer}'
      skep secret create backup-key /root/backup-key
      printf secret | skep secret create backup-password -
      skep swarm repository set sftp:root@host1:/srv/backups --password-secret backup-password \\
        --sftp-key-secret backup-key --sftp-host-key /etc/ssh/ssh_host_ed25519_key.pub`);
    await isWriting("debian12");
    await onManager("skep volume move db-data host2");
    await isWriting("debian13");
    await onManager("skep volume backup db-data");
    await isWriting("debian13");
    // The second backup takes the unchanged file from the first.
    await onManager("skep volume backup db-data");
    assert.doesNotMatch(
      await hosts().debian13.run("journalctl -u skepd -o cat"),
      /next incremental backup|build on the last backup/,
    );
    await hosts().debian13.run("ls /var/lib/skep/volumes/.backup-baselines/*/_data/mark");
    await hosts().debian13.run(`rm ${data}/mark`);
    await onManager("skep volume restore db-data --node host1");
    await isWriting("debian12");
    assert.equal(await onManager(`cat ${data}/mark`), "kept\n");
    await onManager(`set -e
      skep service rm db
      skep swarm repository unset
      until skep volume rm --cluster db-data; do sleep 2; done`);
  });
}
