import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { formatHostPort } from "../../../src/base/ip.ts";
import { writeApiCertificates } from "../cluster/remote-access.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { condaProgram } from "../programs/conda-program.ts";
import { until } from "../until.ts";

/** A server for a repository on a test host, with which it ends. */
interface Server {
  readonly location: string;
  /** Where the server keeps the repository's files. */
  readonly folder: string;
}

export interface SftpServer extends Server {
  readonly privateKey: string;
  /** The output of ssh-keyscan. */
  readonly hostKeyFile: string;
  /** A public key that is not the server's. */
  readonly otherHostKey: string;
}

export interface S3Server extends Server {
  readonly accessKey: string;
  readonly secretKey: string;
  readonly rootPem: string;
}

/** Runs restic as a user would, on a repository in a folder. */
export async function plainRestic(
  folder: string,
  passwordFile: string,
  ...args: string[]
): Promise<string> {
  const options = ["--no-cache", "--repo", folder, "--password-file", passwordFile];
  return (await runCommand("restic", [...options, ...args], { timeoutMs: 120_000 })).stdout;
}

/** Starts Debian's sshd on port 2222. It offers only SFTP. */
export async function startSftp(host: TestHost): Promise<SftpServer> {
  const at = (name: string): string => join(host.stateDir, "sftp", name);
  const address = formatHostPort(host.ip, 2222);
  mkdirSync(at(""));
  for (const key of ["host", "user"])
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", at(key)]);
  const settings = [
    ...[
      `ListenAddress ${address}`,
      `HostKey ${at("host")}`,
      `AuthorizedKeysFile ${at("user.pub")}`,
    ],
    ...["AuthenticationMethods publickey", "StrictModes no", "PidFile none"],
    ...["Subsystem sftp internal-sftp", "ForceCommand internal-sftp"],
  ];
  writeFileSync(at("config"), `${settings.join("\n")}\n`);
  const script = `mount -t tmpfs tmpfs /run; mkdir /run/sshd; exec /usr/sbin/sshd -D -f ${at("config")}`;
  host.spawn("unshare", ["-m", "sh", "-ec", script], { stdio: "ignore" });
  await untilListening(host, 2222);
  writeFileSync(
    at("scanned"),
    await host.exec(["ssh-keyscan", "-T", "30", "-t", "ed25519", "-p", "2222", host.ip]),
  );
  return {
    location: `sftp://root@${address}/${at("repository")}`,
    folder: at("repository"),
    privateKey: readFileSync(at("user"), "utf8"),
    hostKeyFile: at("scanned"),
    otherHostKey: readFileSync(at("user.pub"), "utf8").trim(),
  };
}

/** Starts rclone as an S3 server with TLS. Without micromamba it says so, and the result is undefined. */
export async function startS3(host: TestHost): Promise<S3Server | undefined> {
  const rclone = await condaProgram("rclone=1.73.3", "rclone");
  if (rclone === undefined) {
    process.stdout.write(
      "skipped: the S3 server comes from conda-forge, and this machine has no micromamba\n",
    );
    return undefined;
  }
  const at = (name: string): string => join(host.stateDir, "s3", name);
  mkdirSync(at("buckets/backups"), { recursive: true });
  writeApiCertificates(at(""), host.ip);
  const [accessKey, secretKey] = ["TESTKEY", "test/secret+key"];
  const args = [
    ...["serve", "s3", at("buckets"), "--addr", `${host.ip}:9000`, "--config", at("none")],
    ...["--auth-key", `${accessKey},${secretKey}`, "--cache-dir", at("cache")],
    ...["--cert", at("server/cert.pem"), "--key", at("server/key.pem")],
  ];
  host.spawn(rclone, args, { stdio: "ignore" });
  await untilListening(host, 9000);
  return {
    location: `s3:https://${host.ip}:9000/backups/swarm`,
    folder: at("buckets/backups/swarm"),
    ...{ accessKey, secretKey, rootPem: readFileSync(at("ca.pem"), "utf8") },
  };
}

async function untilListening(host: TestHost, port: number): Promise<void> {
  await until(
    `port ${port}`,
    60_000,
    async () => (await host.exec(["ss", "-ltn"])).includes(`:${port} `),
    200,
  );
}
