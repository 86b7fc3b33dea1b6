import { mkdir, readdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type Clock, sleep } from "../../base/clock.ts";
import { readText } from "../../base/read-text.ts";
import { signalIfAlive } from "../../base/signal-process.ts";
import type { CgroupVersion } from "../host-info.ts";
import { freezerFile, removeCgroups } from "./cgroup-paths.ts";

const prefix = "skep-probe-";
const pollMs = 20;
/** A frozen process, or one on a dead file server, dies late. Its cgroup is then removed with the container's. */
const pollsMax = 150;

/**
 * A cgroup below the container's, which holds the processes of one health check. Unlike a process group or a session,
 * it keeps a descendant that daemonizes, and the next daemon can find it. The container's limits still apply.
 */
export class ProbeCgroup {
  readonly #version: CgroupVersion;
  readonly #folder: string;

  private constructor(version: CgroupVersion, folder: string) {
    this.#version = version;
    this.#folder = folder;
  }

  /** Undefined if the kernel refuses, which must not make the container unhealthy. */
  static async create(
    version: CgroupVersion,
    containerCgroup: string,
    execId: string,
  ): Promise<ProbeCgroup | undefined> {
    const folder = join(folderOf(version, containerCgroup), `${prefix}${execId}`);
    return await mkdir(folder).then(
      () => new ProbeCgroup(version, folder),
      () => undefined,
    );
  }

  static async list(version: CgroupVersion, containerCgroup: string): Promise<ProbeCgroup[]> {
    const parent = folderOf(version, containerCgroup);
    const names = await readdir(parent).catch(() => []);
    return names
      .filter((name) => name.startsWith(prefix))
      .map((name) => new ProbeCgroup(version, join(parent, name)));
  }

  get execId(): string {
    return basename(this.#folder).slice(prefix.length);
  }

  /** The flag of `runc exec`, which exists since runc 1.1. */
  get runcArgs(): string[] {
    return ["--cgroup", `${this.#version === "v2" ? "" : "freezer:"}${basename(this.#folder)}`];
  }

  /** Kills all processes and removes the cgroup, after which runc cannot start the check any more. */
  async kill(clock: Clock): Promise<void> {
    for (let polls = 0; polls < pollsMax; polls += 1) {
      const pids = this.pids();
      // Stop all first, or the shell of "curl … || kill 1" could see its child die, and run the rest.
      for (const pid of pids) signalIfAlive(pid, "SIGSTOP");
      for (const pid of pids) signalIfAlive(pid, "SIGKILL");
      if (await removeCgroups([this.#folder])) return;
      await sleep(clock, pollMs);
    }
  }

  /** Removes the cgroup of a finished check. What it has started in the background moves to the container's cgroup. */
  async release(): Promise<void> {
    const parentFile = join(dirname(this.#folder), "cgroup.procs");
    for (let polls = 0; polls < pollsMax && !(await removeCgroups([this.#folder])); polls += 1) {
      // The write fails if the process has exited.
      for (const pid of this.pids()) await writeFile(parentFile, String(pid)).catch(() => {});
    }
  }

  pids(): number[] {
    const lines = readText(join(this.#folder, "cgroup.procs")).split("\n");
    // Drops the empty last line, and the 0 of a process outside our PID namespace.
    return lines.flatMap((line) => Number(line) || []);
  }
}

// On cgroup v1, one hierarchy is enough to track processes. That of the freezer has no limits or counters to split.
function folderOf(version: CgroupVersion, cgroupsPath: string): string {
  return dirname(freezerFile(version, cgroupsPath));
}
