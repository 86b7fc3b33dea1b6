import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import { binaries, projectRoot, type TestDaemon } from "./test-daemon.ts";
import type { TestHost } from "./test-hosts.ts";

/** Runs a script on the client's host. The result is its output, followed by its exit code. */
export function runAsClient(laptop: TestHost, daemon: TestDaemon, script: string): Promise<string> {
  const { ip } = daemon.host;
  return laptop.exec([
    ...[
      "env",
      "-i",
      "SKEP_WRAP=0",
      `HOME=${laptop.stateDir}`,
      `XDG_RUNTIME_DIR=${laptop.stateDir}`,
    ],
    `PATH=${join(laptop.stateDir, "bin")}:${join(binaries.skep, "..")}:${process.env["PATH"]}`,
    ...[`TCP=tcp://${ip}:2376`, `SSH=ssh://root@${ip}`, `SOCKET=${daemon.socket}`],
    ...["sh", "-c", `cd; exec 2>&1; ${script}; printf "exit $?"`],
  ]);
}

/** Creates the folders server, good, soon, expired and foreign, each with ca.pem, cert.pem and key.pem. */
export function writeApiCertificates(folder: string, serverIp: string): void {
  const script = `
    request="openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    for ca in ca other; do $request -x509 -subj /CN=$ca -keyout $ca.key -out $ca.pem; done
    issue() {
      mkdir $1; cp ca.pem $1; printf "extendedKeyUsage=$4" >extensions
      $request -subj /CN=$1 -keyout $1/key.pem |
        openssl x509 -req -CA $2.pem -CAkey $2.key -days $3 -extfile extensions -out $1/cert.pem
    }
    issue server ca 30 'serverAuth\\nsubjectAltName=IP:${serverIp}'
    issue good ca 30 clientAuth
    issue soon ca 3 clientAuth
    issue expired ca -1 clientAuth
    issue foreign other 1 clientAuth`;
  execFileSync("sh", ["-ec", script], { cwd: folder, stdio: "pipe" });
}

/**
 * Starts sshd on the daemon's host, whose sessions find only `skep` and the package's `docker`. It ends with the host.
 * `folder`/bin gets an `ssh` that uses the test's keys instead of the user's. With `user`, the key has that role.
 */
export async function startSshd(
  { host, socket }: TestDaemon,
  folder: string,
  user?: string,
): Promise<void> {
  const at = (name: string): string => join(folder, name);
  for (const name of ["bin", "remote", ".ssh"]) mkdirSync(at(name));
  const key = at(".ssh/id_ed25519");
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
  writeFileSync(at(".ssh/known_hosts"), `${host.ip} ${readFileSync(`${key}.pub`)}`);
  const client = `-F none -i ${key} -o BatchMode=yes -o UserKnownHostsFile=${at(".ssh/known_hosts")}`;
  writeFileSync(at("bin/ssh"), `#!/bin/sh\nexec /usr/bin/ssh ${client} "$@"\n`, { mode: 0o755 });
  symlinkSync(binaries.skep, at("remote/skep"));
  symlinkSync(process.execPath, at("remote/node"));
  copyFileSync(join(projectRoot, "packaging/debian/docker"), at("remote/docker"));
  const command =
    user === undefined
      ? '/bin/sh -c \\"$SSH_ORIGINAL_COMMAND\\"'
      : `skep system dial-stdio --user ${user}`;
  const options = user === undefined ? "restrict,port-forwarding" : "restrict";
  writeFileSync(
    at("authorized_keys"),
    `${options},command="PATH=${at("remote")} ${command}" ${readFileSync(`${key}.pub`)}`,
  );
  const settings = [
    `ListenAddress ${host.ip}`,
    `HostKey ${key}`,
    `AuthorizedKeysFile ${at("authorized_keys")}`,
    "AuthenticationMethods publickey",
    "StrictModes no",
    `SetEnv HOME=${folder} SKEP_HOST=unix://${socket}`,
  ];
  writeFileSync(at("sshd_config"), `${settings.join("\n")}\n`);
  const script = `mount -t tmpfs tmpfs /run; mkdir /run/sshd; exec /usr/sbin/sshd -D -f ${at("sshd_config")}`;
  host.spawn("unshare", ["-m", "sh", "-ec", script], { stdio: "ignore" });
  await until("sshd", 30_000, async () => (await host.exec(["ss", "-ltn"])).includes(":22 "));
}
