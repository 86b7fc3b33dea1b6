import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import type { Hosts } from "./hosts.ts";

const folder = "/root/user-check";
const hostFiles = "cat /root/.ssh/authorized_keys /etc/ssh/sshd_config /etc/ssh/sshd_config.d/*";
const options = [
  ...["BatchMode=yes", "IdentitiesOnly=yes", "KexAlgorithms=curve25519-sha256"],
  ...["StrictHostKeyChecking=yes", `UserKnownHostsFile=${folder}/known`, "HostKeyAlias=manager"],
];
/** Whatever command a client names, it gets the API. */
const whoAmI = (port: number) =>
  `printf 'GET /access/whoami HTTP/1.0\\r\\n\\r\\n' |
    ssh -F none -i ${folder}/key -o ${options.join(" -o ")} -p ${port} skep-user@127.0.0.1 id 2>&1; true`;

/** Leaves the swarm of the first host without a user. */
export function checkUsers(hosts: () => Hosts): void {
  it("lets a user's key in by the package's account, with and without PAM", async function () {
    this.timeout(600_000);
    const { debian12 } = hosts();
    const before = await debian12.run(hostFiles);
    await debian12.run(`mkdir ${folder} && ssh-keygen -q -t ed25519 -N '' -f ${folder}/key`);
    // An emulated manager may report later than the command waits. Adding the same user again does no harm.
    const hostKey = await until("the printed host key", 240_000, async () => {
      const printed = await debian12.run(`skep user add ci --key ${folder}/key.pub read 2>&1`);
      assert.doesNotMatch(printed, /cannot log in/);
      return /^\S+ (ssh-ed25519 \S+)$/m.exec(printed)?.[1];
    });
    // The machines' own sshd does without PAM, which makes it refuse locked accounts. Both have StrictModes.
    await debian12.run(`set -e
      echo 'manager ${hostKey}' >${folder}/known
      systemd-run --quiet --unit sshd-with-pam /usr/sbin/sshd -D -p 2222 -o UsePAM=yes -o PidFile=none
      for try in $(seq 60); do ss -ltn | grep -q ':2222 ' && break; sleep 1; done`);
    try {
      for (const port of [22, 2222])
        assert.match(
          await debian12.run(whoAmI(port)),
          /"User":"ci","Via":"ssh","Rights":\["read"\]/,
        );
    } finally {
      await debian12.run("systemctl stop sshd-with-pam; skep user rm ci");
    }
    assert.match(await debian12.run(whoAmI(22)), /Permission denied|belongs to no user/);
    assert.equal(await debian12.run(hostFiles), before);
  });

  it("gives that account no password, no shell, no other group and no file", async () => {
    const facts =
      "getent shadow skep-user | cut -d: -f2; getent passwd skep-user | cut -d: -f7; id -Gn skep-user; find /var/lib/skep-user ! -user root";
    for (const machine of Object.values(hosts()))
      assert.equal(await machine.run(facts), "*\n/usr/lib/skep/login-shell\nskep-user\n");
  });
}

/** Follows the purge on the second host. */
export function checkAccountRemoved(hosts: () => Hosts): void {
  it("has removed the users' account with the package", async () => {
    const left =
      "getent passwd skep-user; getent group skep-user; find /var/lib -maxdepth 1 -name skep-user";
    assert.equal(await hosts().debian13.run(left), "");
  });
}
