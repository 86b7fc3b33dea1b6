import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { Duplex } from "node:stream";
import { untilAborted } from "../../../../base/async/deadline.ts";
import { spawn } from "../../../../base/spawn.ts";

/** Starts a program with pipes for its standard streams. */
export type Launch = (file: string, args: readonly string[]) => ChildProcessWithoutNullStreams;

export const launchNormally: Launch = (file, args) => spawn(file, args, { stdio: "pipe" });

/** Further programs are launched normally. */
const shellsMax = 32;

// Only real-time scheduling takes precedence over other cgroups, such as those of containers. Where it is not allowed,
// a low niceness is the next best. The shell then reports on descriptor 3, and reads its command line from it.
const script = `
{ chrt --rr --pid 1 $$ || renice -n -20 -p $$; } > /dev/null 2>&1
echo >&3
mapfile -d '' -u 3 words
exec "$\{words[@]}" 3>&-`;

/**
 * Shells that wait to run one program each, ahead of all ordinary processes. A pass starts about 130 programs in turn,
 * and on a busy host each would queue for a CPU. They must have little to do, since they can starve the daemon.
 */
export class Standby {
  readonly #idle: { child: ChildProcessWithoutNullStreams; control: Duplex }[] = [];

  /** Resolves when the shells are ready. One that cannot start is left out. */
  async fill(count: number, signal: AbortSignal): Promise<void> {
    const started = Array.from({ length: Math.min(count, shellsMax) }, () => this.#start());
    await untilAborted(Promise.all(started), signal);
  }

  readonly launch: Launch = (file, args) => {
    const shell = this.#idle.pop();
    if (shell === undefined) return launchNormally(file, args);
    shell.control.end([file, ...args].map((word) => `${word}\0`).join(""));
    return shell.child;
  };

  /** Ends the shells that were not needed. */
  close(): void {
    for (const { child } of this.#idle.splice(0)) child.kill("SIGKILL");
  }

  #start(): Promise<unknown> {
    // bash would warn of a locale that is not installed.
    const child = spawn("env", ["LC_ALL=C", "bash", "--norc", "-p", "-c", script], {
      stdio: ["pipe", "pipe", "pipe", "pipe"],
    }) as ChildProcessWithoutNullStreams;
    const control = child.stdio?.[3];
    return new Promise((resolve) => {
      const drop = () => {
        const index = this.#idle.findIndex((shell) => shell.child === child);
        resolve(index >= 0 && this.#idle.splice(index, 1));
      };
      child.once("error", drop).once("exit", drop);
      if (!(control instanceof Duplex)) return;
      this.#idle.push({ child, control });
      control.on("error", drop).on("data", resolve);
    });
  }
}
