import type { ChildProcess } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from "node:fs";
import { request } from "node:http";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type PressureKind, pressureKinds } from "../../../src/api/syntax/node-pressure.ts";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import { until } from "../until.ts";
import type { TestHost } from "./test-hosts.ts";

export type DaemonKind = "skepd" | "dockerd";

/** An answer of the daemon's API. `body` is parsed if it is JSON. */
export interface ApiAnswer {
  readonly status: number;
  readonly body: unknown;
}

export const projectRoot = findProjectRoot();

/** Paths of the built commands. */
export const binaries = {
  skep: join(projectRoot, "bin/skep"),
  skepd: join(projectRoot, "bin/skepd"),
};

/** A skepd or dockerd on a test host. */
export class TestDaemon {
  readonly host: TestHost;
  readonly kind: DaemonKind;
  /** The folder with the build of Skep that `start` and `skep` use. */
  build = projectRoot;
  /** The daemon's entry file in that folder. */
  entry = "bin/skepd";
  /** What `start` puts before the daemon's command by default. */
  prefix: readonly string[] = [];
  /** All tests share this machine's load and disk. A test that gives the host its own takes kinds from this list. */
  ignoredStrains: readonly PressureKind[] = pressureKinds;
  readonly #extraArgs: readonly string[];
  #process: ChildProcess | undefined;

  constructor(host: TestHost, kind: DaemonKind = "skepd", extraArgs: readonly string[] = []) {
    this.host = host;
    this.kind = kind;
    this.#extraArgs = extraArgs;
  }

  get socket(): string {
    return join(this.host.stateDir, "s.sock");
  }

  get logFile(): string {
    return join(this.host.stateDir, "daemon.log");
  }

  /** The daemon's process id; undefined while it is not running. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** Starts the daemon and waits until its API answers. `prefix` is a command that runs the daemon's. */
  async start(prefix = this.prefix): Promise<void> {
    mkdirSync(this.host.stateDir, { recursive: true });
    const log = openSync(this.logFile, "a");
    const { file, args } = this.kind === "skepd" ? this.#skepd() : this.#dockerd();
    const [program = file, ...rest] = [...prefix, file, ...args];
    const child = this.host.spawn(program, rest, {
      stdio: ["ignore", log, log],
      detached: true,
    });
    child.unref(); // The daemon may outlive this process.
    closeSync(log);
    this.#process = child;
    child.on("exit", () => {
      if (this.#process === child) this.#process = undefined;
    });
    await until(`the API of ${this.host.name}`, 60_000, async () => {
      if (this.#process === undefined) {
        // The log is deleted with its host.
        const lastLines = readFileSync(this.logFile, "utf8").split("\n").slice(-30).join("\n");
        const status = child.signalCode ?? `exit code ${child.exitCode}`;
        throw new Error(`${this.kind} on ${this.host.name} ended with ${status}:\n${lastLines}`);
      }
      return (await this.api("GET", "/_ping").catch(() => undefined))?.status === 200;
    });
  }

  /** Ends the daemon by a signal and waits for its exit. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const child = this.#process;
    if (child === undefined) return;
    const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
    child.ref(); // This process must wait for the exit.
    child.kill(signal);
    await ended;
  }

  /** Replaces the daemon by that of another build, as the package does. */
  async restartAs(build: string): Promise<void> {
    await this.stop();
    this.build = build;
    await this.start();
  }

  /** A dockerd on the same host, which is the one that this daemon knows of. It is not started yet. */
  dockerBeside(): TestDaemon {
    return new TestDaemon({ ...this.host, stateDir: join(this.host.stateDir, "k") }, "dockerd");
  }

  /** Sends a signal, such as SIGSTOP, without waiting for an effect. */
  signal(signal: NodeJS.Signals): void {
    this.#process?.kill(signal);
  }

  /** Makes a call of the Engine API. `path` has no version prefix. A buffer is sent as it is, other bodies as JSON. */
  api(method: string, path: string, body?: unknown, timeoutMs = 30_000): Promise<ApiAnswer> {
    return new Promise((resolve, reject) => {
      const isJson = body !== undefined && !Buffer.isBuffer(body);
      const call = request(
        {
          socketPath: this.socket,
          method,
          path,
          timeout: timeoutMs,
          headers: isJson ? { "content-type": "application/json" } : {},
        },
        (answer) => {
          const chunks: Buffer[] = [];
          answer.on("data", (chunk: Buffer) => chunks.push(chunk));
          answer.on("end", () => {
            resolve({ status: answer.statusCode ?? 0, body: parsed(Buffer.concat(chunks)) });
          });
          answer.on("error", reject);
        },
      );
      call.on("timeout", () => call.destroy(new Error(`${method} ${path} took too long`)));
      call.on("error", reject);
      call.end(isJson ? JSON.stringify(body) : body);
    });
  }

  /** Runs the skep CLI with this daemon. */
  skep(...args: string[]): Promise<CommandResult> {
    return tryCommand(join(this.build, "bin/skep"), ["-H", `unix://${this.socket}`, ...args], {
      timeoutMs: 120_000,
    });
  }

  /** Runs the docker CLI with this daemon. */
  docker(...args: string[]): Promise<CommandResult> {
    return tryCommand("docker", ["-H", `unix://${this.socket}`, ...args], {
      timeoutMs: 120_000,
      env: { ...process.env, DOCKER_CONFIG: join(this.host.stateDir, "docker-config") },
    });
  }

  #skepd(): { file: string; args: string[] } {
    const { stateDir, cgroup, name } = this.host;
    // The build of a released version has one.
    const ownNode = join(this.build, "node");
    return {
      // A separate host name makes nodes distinguishable.
      file: "unshare",
      args: [
        "--uts",
        "sh",
        "-c",
        // Never the account or the sshd of this machine; `startUserSshd` fills this folder.
        `hostname "$0"; export SKEP_SSH_HOME=${stateDir}/sshd/home PATH="${stateDir}/sshd/bin:$PATH"; exec "$@"`,
        name.replace(/^.*-/, ""),
        existsSync(ownNode) ? ownNode : process.execPath,
        join(this.build, this.entry),
        "-H",
        `unix://${this.socket}`,
        ...["--data-root", join(stateDir, "d"), "--exec-root", join(stateDir, "x")],
        ...["--pidfile", join(stateDir, "pid"), "--cgroup-parent", cgroup],
        // Never the Docker of this machine. Versions that cannot adopt do not have these flags.
        ...(hasWorkerPart(this.build, "adoption")
          ? [
              "--docker-socket",
              join(stateDir, "k/s.sock"),
              "--docker-data-root",
              join(stateDir, "k/d"),
            ]
          : []),
        ...(hasWorkerPart(this.build, "measures")
          ? this.ignoredStrains.map((kind) => `--ignore-problem=${kind}`)
          : []),
        ...this.#extraArgs,
      ],
    };
  }

  // Several dockerds on one machine need mount namespaces with their own /run. The resolv.conf prevents slow DNS
  // lookups.
  #dockerd(): { file: string; args: string[] } {
    const { stateDir } = this.host;
    const script = [
      "mount --make-rprivate /",
      `echo 'nameserver 127.0.0.1' > ${stateDir}/resolv.conf`,
      `mount --bind ${stateDir}/resolv.conf /etc/resolv.conf`,
      "mount -t tmpfs tmpfs /run",
      `exec dockerd --data-root ${stateDir}/d --exec-root ${stateDir}/x --pidfile ${stateDir}/pid -H unix://${this.socket} --storage-driver overlay2 --cgroup-parent ${this.host.cgroup} ${this.#extraArgs.join(" ")}`,
    ].join(" && ");
    return { file: "unshare", args: ["-m", "sh", "-c", script] };
  }
}

function parsed(bytes: Buffer): unknown {
  const text = bytes.toString();
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

function findProjectRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, "bin", "skepd"))) {
    if (folder === dirname(folder)) throw new Error("no bin/skepd above this file");
    folder = dirname(folder);
  }
  return folder;
}

/** Versions up to 0.5.0 have no folder for the platform. */
function hasWorkerPart(build: string, name: string): boolean {
  return ["src/platform", `src/worker/${name}`].some((path) => existsSync(join(build, path)));
}
