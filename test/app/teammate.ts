import { execFileSync } from "node:child_process";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, tryCommand } from "../../src/base/command.ts";
import { makeSshHome, noOwnDaemon, showCheckout } from "../support/cluster/ssh-hosts.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";

/** A person or a CI job on a test host, with a uid, a home and a key. The account exists only for its own commands. */
export class Teammate {
  readonly name: string;
  readonly home: string;
  readonly publicKey: string;
  /** Further variables of its commands. */
  readonly env: Record<string, string> = {};
  readonly #host: TestHost;
  readonly #uid: number;

  constructor(host: TestHost, name: string, uid: number) {
    this.name = name;
    this.home = join(host.stateDir, name);
    this.publicKey = join(this.home, ".ssh/id_ed25519.pub");
    this.#host = host;
    this.#uid = uid;
    chmodSync(host.stateDir, 0o755);
    makeSshHome(this.home);
    const git = `[user]\nname = ${name}\nemail = ${name}@example.com\n[safe]\ndirectory = *\n`;
    writeFileSync(join(this.home, ".gitconfig"), git);
    writeFileSync(join(this.home, "passwd"), `${name}:*:${uid}:${uid}::${this.home}:/bin/sh\n`);
    execFileSync("chown", ["-R", `${uid}:${uid}`, this.home]);
  }

  /** Runs a script in the home. */
  sh(script: string): Promise<CommandResult> {
    const { home: HOME } = this;
    const enter = `mount -t tmpfs -o mode=755 tmpfs /run; ${showCheckout}; mount --bind passwd /etc/passwd
      exec setpriv --reuid ${this.#uid} --regid ${this.#uid} --clear-groups sh -ec "$0"`;
    const PATH = `${HOME}/bin:/run/node:/run/build/bin:/usr/bin:/bin`;
    return tryCommand(
      "nsenter",
      [`--net=/run/netns/${this.#host.name}`, "unshare", "-m", "sh", "-ec", enter, script],
      {
        env: { ...noOwnDaemon(HOME), HOME, PATH, ...this.env },
        cwd: HOME,
        timeoutMs: 900_000,
      },
    );
  }

  /** Like `sh`, but resolves with all output, and rejects if the script fails. */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.sh(script);
    const transcript = `${this.name}$ ${script}\n${stdout}${stderr}`;
    if (process.env["SKEP_TEST_TRANSCRIPT"]) process.stdout.write(transcript);
    if (exitCode !== 0) throw new Error(transcript);
    return stdout + stderr;
  }
}
