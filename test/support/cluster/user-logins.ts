import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { until } from "../until.ts";
import { showCheckout } from "./ssh-hosts.ts";
import type { TestDaemon } from "./test-daemon.ts";

export interface UserSshdOptions {
  /** For a host that has another sshd on port 22. */
  readonly port?: number;
  /** Further lines of sshd_config. */
  readonly settings?: readonly string[];
}

/**
 * Gives the daemon's host a real sshd with the account of `skep user`, which exists only in that sshd's mount namespace.
 * The daemon may be running, but must not be a manager with users yet. The sshd ends with the host; after a boot, call
 * this again. Hosts of `startSshHost` need none of this, because they install the package.
 */
export async function startUserSshd(
  { host }: TestDaemon,
  { port = 22, settings = [] }: UserSshdOptions = {},
): Promise<void> {
  const folder = join(host.stateDir, "sshd");
  mkdirSync(join(folder, "bin"), { recursive: true });
  const lines = [
    `ListenAddress ${host.ip}:${port}`,
    `HostKey ${folder}/key`,
    "AuthenticationMethods publickey",
    "KexAlgorithms curve25519-sha256",
    "SetEnv PATH=/run/node:/run/build/bin",
    ...settings,
  ];
  writeFileSync(join(folder, "config"), `${lines.join("\n")}\n`);
  // The account may be unable to enter the folders above the checkout and above Node.
  const script = `cd ${folder}; umask 022
    [ -e key ] || ssh-keygen -q -t ed25519 -N '' -f key
    install -d -m 750 -g 64900 home home/.ssh
    { grep -E '^(root|sshd):' /etc/passwd; echo 'skep-user:*:64900:64900::${folder}/home:/run/build/packaging/debian/login-shell'; } >passwd
    mount --bind passwd /etc/passwd
    mount -t tmpfs -o mode=755 tmpfs /run
    mkdir /run/sshd; ${showCheckout}
    exec /usr/sbin/sshd -D -E ${folder}/log -f ${folder}/config`;
  const args = ["-m", "sh", "-ec", script];
  const { pid } = host.spawn("unshare", args, { stdio: "ignore" });
  const asked = `#!/bin/sh\nexec nsenter -t ${pid} -m /usr/sbin/sshd -f ${folder}/config "$@"\n`;
  writeFileSync(join(folder, "bin/sshd"), asked, { mode: 0o755 });
  await until("sshd", 60_000, async () => (await host.exec(["ss", "-ltn"])).includes(`:${port} `));
}

/** Does in a home of `makeSshHome` what the output of `skep user add` tells the user. Returns the value of SKEP_HOST. */
export function followInvitation(home: string, output: string): string {
  const hostKeys = must(output.match(/^\S+ \S+ AAAA\S+$/gm), `host keys in ${output}`);
  appendFileSync(join(home, ".ssh/known_hosts"), `${hostKeys.join("\n")}\n`);
  return must(/SKEP_HOST='?([^\s']+)/.exec(output)?.[1], `SKEP_HOST in ${output}`);
}
