import { dirname, join } from "node:path";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import { type HostShell, makeSshHome, noOwnDaemon, startSshHost } from "./ssh-hosts.ts";
import { binaries, type TestDaemon } from "./test-daemon.ts";
import type { TestHost } from "./test-hosts.ts";

/** A host from which `skep` reaches test daemons by ssh. Its shared logins end with it, and their sockets lie in its folder. */
export class RemoteLaptop {
  readonly host: TestHost;

  constructor(host: TestHost, sshSettings: readonly string[] = []) {
    this.host = host;
    makeSshHome(host.stateDir, sshSettings);
  }

  path(name: string): string {
    return join(this.host.stateDir, name);
  }

  /** Starts sshd on the daemon's host, with `skep` and the socket in their usual places. */
  async getAccess({ host, socket }: TestDaemon): Promise<HostShell> {
    const shell = await startSshHost(host, this.host.stateDir);
    await shell(`ln -sf ${binaries.skep} /usr/bin/skep; ln -sf ${socket} /run/skep.sock
      [ -e /usr/bin/node ] || ln -s ${process.execPath} /usr/bin/node`);
    return shell;
  }

  /** Runs a script in the home. */
  sh(script: string): Promise<CommandResult> {
    const { name, stateDir: HOME } = this.host;
    const PATH = [this.path("bin"), dirname(binaries.skep), process.env["PATH"]].join(":");
    return tryCommand("nsenter", [`--net=/run/netns/${name}`, "sh", "-ec", script], {
      env: { ...noOwnDaemon(HOME), HOME, PATH },
      cwd: HOME,
      timeoutMs: 240_000,
    });
  }

  /** Like `sh`, but resolves with the standard output, and rejects if the script fails. */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.sh(script);
    if (exitCode !== 0) throw new Error(`${script}\n${stdout}${stderr}`);
    return stdout;
  }
}
