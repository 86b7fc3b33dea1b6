import { mkdir, readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { must } from "../../base/assert.ts";
import { ClusterError } from "../../base/errors.ts";
import { dropOomProtection } from "../../base/kernel/oom-protection.ts";
import type { Container } from "../container/container.ts";
import { type RuntimeDeps, resolveUser } from "../container/create-container.ts";
import { type ExecSession, spawnWithPipes, spawnWithTerminal } from "../exec/exec.ts";
import type { FreezableContainer } from "../freezer/volume-freezer.ts";
import { findInitProgram } from "../init-program.ts";
import type { OciSpec } from "../oci/oci-types.ts";
import { withLockedFlags } from "../userns/locked-flags.ts";
import { debugPrefix, removeDebugContainer } from "./kill-processes.ts";
import type { DebugRequest } from "./mount-tools.ts";
import { type DebugSpec, planDebug } from "./plan-debug.ts";

/** When started with this first argument, skepd acts as the supervisor of one debug container. */
export const debugArgument = "debug-container";
/** Limits concurrent sessions, since each needs its own supervisor process. */
const sessionsMax = 8;

/** Runs debug containers, which bring a tools image into a running container's namespaces, like `kubectl debug`. */
export class DebugContainers {
  readonly #deps: RuntimeDeps;
  readonly #find: (id: string) => Container;
  readonly #running = new Set<FreezableContainer>();

  constructor(deps: RuntimeDeps, findRunning: (id: string) => Container) {
    this.#deps = deps;
    this.#find = findRunning;
  }

  /** The running debug containers. They can write to their task's volumes, so backups freeze them too. */
  get running(): Iterable<FreezableContainer> {
    return this.#running;
  }

  /** Starts a session. It ends when the command or the target container exits, or on any signal except SIGINT. */
  async start(containerId: string, sessionId: string, debug: DebugSpec): Promise<ExecSession> {
    const container = this.#find(containerId);
    const request = await this.#buildRequest(container, debugPrefix + sessionId, debug);
    await mkdir(request.bundle, { recursive: true });
    if (this.#running.size >= sessionsMax) {
      const text = `${sessionsMax} debug shells are open on this node already; end one of them first`;
      throw new ClusterError("RESOURCE_EXHAUSTED", text);
    }
    const { child, exitCode, stdin, stdout, stderr, resize } = this.#spawn(debug);
    dropOomProtection(child.pid);
    const send = (message: object) => child.connected && child.send(message, () => {}); // A failure shows up as the child's exit.
    send(request);
    const volumeUser = { id: request.id, mounts: container.spec.mounts };
    this.#running.add(volumeUser);
    const cgroup = { version: request.cgroupVersion, path: request.config.linux.cgroupsPath };
    const ended = exitCode
      .then(async (code) => {
        await removeDebugContainer(cgroup, this.#deps.clock); // The supervisor may have been killed.
        return code;
      })
      .finally(() => this.#running.delete(volumeUser));
    // The supervisor kills the container when its IPC channel closes.
    const kill = async (signal: string): Promise<void> => {
      if (signal === "SIGINT") send({ signal });
      else if (child.connected) child.disconnect();
    };
    const end = () => kill("SIGKILL");
    ended.catch(end); // Callers of `wait` get the error.
    // If the task has its own PID namespace, the kernel kills the debug processes when the task exits.
    if (container.spec.hostNamespaces?.includes("pid")) void container.exited.then(end);
    return { stdin, stdout, stderr, resize, kill, wait: () => ended, pid: async () => 0 };
  }

  #spawn({ tty, consoleSize, openStdin }: DebugSpec) {
    const program = resolve(must(process.argv[1], "the daemon's program"));
    const args = ["unshare", "--mount", "--propagation", "slave"];
    args.push(process.execPath, program, debugArgument);
    return tty
      ? spawnWithTerminal("setsid", args, consoleSize, this.#deps.clock, ["ipc"])
      : spawnWithPipes("setsid", args, openStdin, ["ipc"]);
  }

  async #buildRequest(
    { spec, folders, record }: Container,
    id: string,
    debug: DebugSpec,
  ): Promise<DebugRequest> {
    const { layout, host, cgroupParent, apparmor, runcPath } = this.#deps;
    const bundle = join(layout.execRoot, "debug");
    // Replace the user or group "root" by 0, because an image without a shell may have no /etc/passwd either.
    const user = debug.user.replace(/(?<=^|:)root(?=:|$)/g, "0");
    const initPath = await findInitProgram();
    const config = planDebug({
      task: { spec, config: JSON.parse(await readFile(folders.config, "utf8")) as OciSpec },
      debug,
      user: user === "" ? undefined : resolveUser(folders.rootfs, user, []),
      rootfs: join(bundle, "rootfs"),
      cgroupsPath: `${cgroupParent}/${id}`,
      host,
      initPath,
    });
    config.process = await apparmor.confineExec(config.process);
    if (record.idMaps) config.mounts = await withLockedFlags(config.mounts);
    const { process: task, idMaps } = record;
    const { cgroupVersion } = host;
    const { layerPaths } = debug;
    return { id, bundle, config, task, layerPaths, idMaps, initPath, runcPath, cgroupVersion };
  }
}
