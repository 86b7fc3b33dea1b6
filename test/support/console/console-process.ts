import { type ChildProcess, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { binaries, type TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

type Spawn = (file: string, args: string[], options: SpawnOptions) => ChildProcess;

/** A running `skep dashboard`. The kernel ends it if the test's process dies. */
export class ConsoleProcess {
  readonly #child: ChildProcess;
  #output = "";

  /** `flags` select the daemon. `start` may run the command on a test host, or with another environment. */
  constructor(flags: readonly string[], start: Spawn = spawn, program = binaries.skep) {
    const args = ["--pdeathsig", "KILL", program, ...flags, "dashboard", "--no-open"];
    this.#child = start("setpriv", args, { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on("data", (chunk: Buffer) => {
        this.#output += chunk.toString();
      });
    }
  }

  /** A console with the rights of a user of the daemon's access file. */
  static ofUser(daemon: TestDaemon, user: string): ConsoleProcess {
    const folder = daemon.host.stateDir;
    // This "ssh" does what sshd does for a key with a forced command.
    const forced = `${binaries.skep} -H unix://${daemon.socket} system dial-stdio --user ${user}`;
    writeFileSync(join(folder, "ssh"), `#!/bin/sh\nexec ${forced}\n`, { mode: 0o755 });
    const env = { ...process.env, PATH: `${folder}:${process.env["PATH"]}` };
    return new ConsoleProcess(["-H", "ssh://localhost"], (file, args, options) =>
      spawn(file, args, { ...options, env }),
    );
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Asks for an address with a new key. */
  async newAddress(): Promise<string> {
    const pid = await until("the console", 60_000, () => {
      if (this.#child.exitCode !== null) throw new Error(`skep dashboard ended: ${this.#output}`);
      return /kill -USR2 (\d+)"/.exec(this.#output)?.[1];
    });
    const seen = this.#output.length;
    process.kill(Number(pid), "SIGUSR2");
    const printed = () => /(http:\S+)\n/.exec(this.#output.slice(seen))?.[1];
    return await until("a new address", 30_000, printed);
  }

  /** Presses Ctrl-C, and resolves with the exit code. */
  async stop(): Promise<number | null> {
    if (this.#child.kill("SIGINT")) await once(this.#child, "exit");
    return this.#child.exitCode;
  }
}
