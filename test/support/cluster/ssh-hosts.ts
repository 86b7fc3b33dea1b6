import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { runCommand } from "../../../src/base/command.ts";
import { downloadFiles } from "../../../src/cli/node/package/download.ts";
import { npmEnvironment } from "../programs/npm-environment.ts";
import { replaceEnvironment } from "../programs/replace-environment.ts";
import { until } from "../until.ts";
import { projectRoot } from "./test-daemon.ts";
import type { TestHost } from "./test-hosts.ts";

/** Runs a script as root on a host of `startSshHost`, with that host's own /usr, /etc and /var. */
export type HostShell = (script: string) => Promise<string>;

/**
 * Commands that show the checkout as /run/build and Node as /run/node/node, for an account that may be unable to enter the
 * folders above them. They need a mount namespace with a /run of its own.
 */
export const showCheckout = `mkdir -p /run/node /run/build; touch /run/node/node
  mount --bind -o ro '${projectRoot}' /run/build; mount --bind -o ro '${process.execPath}' /run/node/node`;

/** The files of a laptop: a key, its known hosts, and `bin/ssh`, which uses them and notes its arguments in `ssh.log`. */
export function makeSshHome(home: string, settings: readonly string[] = []): void {
  for (const name of ["bin", ".ssh"]) mkdirSync(join(home, name), { recursive: true });
  const key = join(home, ".ssh/id_ed25519");
  execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", key]);
  const options = ["BatchMode=yes", `UserKnownHostsFile=${home}/.ssh/known_hosts`, ...settings];
  const client = `/usr/bin/ssh -F none -i ${key} ${options.map((one) => `-o ${one}`).join(" ")}`;
  const script = `#!/bin/sh\necho "$*" >>${home}/ssh.log\nexec ${client} "$@"\n`;
  writeFileSync(join(home, "bin/ssh"), script, { mode: 0o755 });
}

/**
 * Makes the host a Debian server without Skep, on which the laptop with this `home` can log in as root or as admin. The
 * daemon that its package starts has the socket and folders of a `TestDaemon`. All ends with the host.
 */
export async function startSshHost(host: TestHost, home: string): Promise<HostShell> {
  const key = join(home, ".ssh/id_ed25519.pub");
  appendFileSync(join(home, ".ssh/known_hosts"), `${host.ip} ${readFileSync(key)}`);
  const control = readFileSync(join(projectRoot, "packaging/debian/control"), "utf8");
  const depends = /^Depends:(.*)/m.exec(control)?.[1]?.match(/(?<=^ |, )[\w+.-]+/g) ?? [];
  const script = join(projectRoot, "test/testdata/package/ssh-host.sh");
  const settings = [host.stateDir, host.name.replace(/^.*-/, ""), host.ip, host.cgroup, key];
  const { pid } = host.spawn("unshare", ["-m", "-u", "sh", script, ...settings, ...depends], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  await until("sshd", 60_000, async () => (await host.exec(["ss", "-ltn"])).includes(":22 "));
  return async (lines) =>
    (
      await runCommand("nsenter", ["-t", String(pid), "-m", "-u", "-n", "sh", "-ec", lines], {
        timeoutMs: 300_000,
      })
    ).stdout;
}

/** Without a context, `node add` asks the laptop's own daemon, which must not be one of this machine. The sockets of shared logins stay in the home. */
export function noOwnDaemon(home: string): Record<string, string> {
  return {
    DOCKER_HOST: `unix://${home}/none.sock`,
    SKEP_QUIET_CONTEXT: "1",
    SKEP_WRAP: "0",
    XDG_RUNTIME_DIR: home,
  };
}

/** Downloads the package's Node, which a test host cannot. Resolves with the variable that leads a laptop to it. */
export async function cacheNode(): Promise<{ XDG_CACHE_HOME: string }> {
  const downloads = readFileSync(join(projectRoot, "dist/skep/package/downloads.json"), "utf8");
  const restore = replaceEnvironment(npmEnvironment());
  try {
    await downloadFiles(JSON.parse(downloads)[process.arch].node);
  } finally {
    restore();
  }
  return { XDG_CACHE_HOME: process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache") };
}
