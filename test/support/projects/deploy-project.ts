import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import { shellWord } from "../../../src/base/shell-word.ts";
import { getJson } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { writeFiles } from "../folders.ts";
import { Terminal } from "../programs/terminal.ts";
import { until } from "../until.ts";

/** The command of a web server in the test image, which serves /www and ends at once when it is stopped. */
export const serveCommand = `[sh, -c, "trap 'exit 0' TERM; httpd -f -p 80 -h /www & wait"]`;

/** A project's folder, in which the `skep` of a daemon's build runs against it. The folder's name is that of the stack. */
export class DeployProject {
  readonly stack: string;
  readonly folder: string;
  readonly daemon: TestDaemon;

  constructor(daemon: TestDaemon, stack: string, files: Readonly<Record<string, string>>) {
    this.daemon = daemon;
    this.stack = stack;
    this.folder = join(daemon.host.stateDir, stack);
    this.write(files);
  }

  write(files: Readonly<Record<string, string>>): void {
    writeFiles(this.folder, files);
  }

  run(line: string, shell: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
    return tryCommand(this.#client(), this.#args(line), {
      cwd: this.folder,
      env: { ...process.env, ...shell },
      timeoutMs: 240_000,
    });
  }

  /** Resolves with all that the command has printed, and rejects with it unless the exit code is the expected one. */
  async skep(
    line: string,
    expected = 0,
    shell?: Readonly<Record<string, string>>,
  ): Promise<string> {
    const { exitCode, stdout, stderr } = await this.run(line, shell);
    if (exitCode === expected) return stdout + stderr;
    throw new Error(`skep ${line}: exit ${exitCode}: ${stdout}${stderr}`);
  }

  /** Runs a command in a terminal, and answers its question. `meanwhile` runs while the question is open. */
  async answer(
    line: string,
    reply: "y" | "n",
    meanwhile?: () => Promise<unknown>,
  ): Promise<{ asked: string; outcome: string }> {
    const command = [this.#client(), ...this.#args(line)].map(shellWord).join(" ");
    const terminal = new Terminal(
      `cd ${shellWord(this.folder)} && ${command}; echo "exit $?"`,
      process.env,
    );
    try {
      const asked = await terminal.type("", /\[y\/N\]|exit \d/, 120_000);
      if (!asked.includes("[y/N]")) throw new Error(`skep ${line} did not ask: ${asked}`);
      await meanwhile?.();
      return { asked, outcome: await terminal.type(`${reply}\r`, /exit \d/, 240_000) };
    } finally {
      terminal.close();
    }
  }

  /** Starts a command that the test will kill. */
  start(line: string): ChildProcess {
    return spawn(this.#client(), this.#args(line), { cwd: this.folder });
  }

  /** Waits until a release, with its progress, is as the test wants it. */
  untilRelease(number: number, isReached: (release: ReleaseJson) => boolean): Promise<ReleaseJson> {
    const look = async () => {
      const path = `/stacks/${this.stack}/releases/${number}`;
      const release = await getJson<ReleaseJson>(this.daemon, path).catch(() => undefined);
      return release !== undefined && isReached(release) ? release : undefined;
    };
    return until(`release ${number} of ${this.stack}`, 120_000, look, 100);
  }

  /** The images of the stack's services, by their names. */
  async images(): Promise<Record<string, string>> {
    const services = await getJson<ServiceJson[]>(this.daemon, `/services?${this.#filter()}`);
    return Object.fromEntries(
      services.map(({ Spec }) => [Spec.Name, Spec.TaskTemplate.ContainerSpec?.Image ?? ""]),
    );
  }

  tasks(): Promise<TaskJson[]> {
    return getJson<TaskJson[]>(this.daemon, `/tasks?${this.#filter()}`);
  }

  #filter(): string {
    const label = [`com.docker.stack.namespace=${this.stack}`];
    return `filters=${encodeURIComponent(JSON.stringify({ label }))}`;
  }

  #client(): string {
    return join(this.daemon.build, "bin/skep");
  }

  #args(line: string): string[] {
    return ["-H", `unix://${this.daemon.socket}`, ...line.split(" ")];
  }
}
