import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import type { SentBuild } from "../../../gen/skep/SentBuild.ts";
import type { SessionMessage } from "../../../gen/skep/SessionMessage.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import type { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { ContainerRuntime } from "../../../runtime/container-runtime.ts";
import type { ExecSession } from "../../../runtime/exec/exec.ts";
import { ArchiveThread } from "../../../worker/containers/archive-thread.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import type { WorkerPart } from "../../../worker/worker-platform.ts";
import { type DebugDeps, debugSession } from "./debug-session.ts";
import { forwardPort } from "./forward-port.ts";
import { type Pipes, pipedSession } from "./piped-session.ts";
import { type ReachCallerDeps, reachCaller } from "./reach-caller.ts";
import { copyInput, copyOutput, copyStdin, type Send } from "./session-streams.ts";
import { serveVolumeFiles } from "./volume-files.ts";

export interface ExecRunnerDeps extends DebugDeps, ReachCallerDeps {
  readonly channels: Pick<ChannelPool, "serverStream" | "upload"> & ReachCallerDeps["channels"];
  readonly runtime: Pick<ContainerRuntime, "exec" | "info"> & DebugDeps["runtime"];
  readonly volumes: Volumes;
  readonly serveBuild: (build: SentBuild, pipes: Pipes) => Promise<void>;
  readonly log: Logger;
}

/**
 * Runs the commands that managers start on this node: exec and debug sessions, port forwards, builds and volume file
 * access. A command is killed when its caller disconnects.
 */
export class ExecRunner implements WorkerPart {
  readonly #deps: ExecRunnerDeps;
  readonly #running = new Map<string, AbortController>();
  readonly #thread = new ArchiveThread();
  readonly #silentManagers = new Set<string>();
  #leader = "";

  constructor(deps: ExecRunnerDeps) {
    this.#deps = deps;
  }

  connected(leaderAddress: string): void {
    this.#leader = leaderAddress;
  }

  message({ execIds }: SessionMessage): void {
    for (const id of execIds) this.#fetchAndRun(id);
  }

  /**
   * Fetches and runs a command. Session messages repeat the id until it has been fetched, so duplicates are ignored.
   */
  #fetchAndRun(execId: string): void {
    if (this.#running.has(execId)) return;
    const ended = new AbortController();
    this.#running.set(execId, ended);
    void this.#run(this.#leader, execId, ended.signal)
      .catch((err: unknown) => this.#deps.log.debug({ err }, "a command in a task lost its caller"))
      .finally(() => {
        ended.abort();
        this.#running.delete(execId);
      });
  }

  /** Kills all commands. When the node leaves the cluster, they exit with their tasks instead. */
  async stop(why: "stop" | "leave"): Promise<void> {
    if (why === "leave") return;
    for (const ended of this.#running.values()) ended.abort();
    await this.#thread.stop();
  }

  async #run(leader: string, execId: string, signal: AbortSignal): Promise<void> {
    const { channels } = this.#deps;
    const inputs = channels.serverStream(leader, "TaskExec", "Take", { execId }, { signal });
    const command = (await inputs.next()).value?.command;
    if (!command) return;
    const reached = reachCaller(command, this.#deps, this.#silentManagers, signal);
    const upload = channels.upload(leader, "TaskExec", "SendOutput", {
      signal,
    });
    const send: Send = (output) => upload.write({ ...output, execId });
    const session = await this.#start(command, execId).catch((error: unknown) =>
      send({ error: errorMessage(error) }),
    );
    try {
      if (session) {
        copyInput(inputs, session, signal).catch(() => {}); // If the connection fails, the upload reports that too.
        const caller = await reached;
        if (caller?.stdin) copyStdin(caller.stdin, session, signal).catch(() => {});
        // Without an exit code, the caller learns that the connection was lost.
        const ends = [upload.response, ...(caller ? [caller.lost] : [])];
        await Promise.race([copyOutput(session, send, caller), ...ends]);
      }
      upload.end();
      await upload.response;
    } finally {
      await session?.kill("SIGKILL");
    }
  }

  // The container's id is derived from the task's, so no request can reach a standalone container.
  async #start(command: ExecCommand, execId: string): Promise<ExecSession> {
    const {
      taskId,
      workingDir,
      consoleSize,
      forwardPort: port,
      volumeFiles,
      build,
      debug,
      callerKey: _key,
      callerAddress: _address,
      ...spec
    } = command;
    const { runtime, volumes, log } = this.#deps;
    const id = containerIdOf(taskId);
    if (build) {
      log.info({ user: build.user }, "a manager sends a build");
      return pipedSession((pipes) => this.#deps.serveBuild(build, pipes));
    }
    if (volumeFiles) {
      const { volume, copyId, action } = volumeFiles;
      log.info({ volume, copyId, action }, "a manager accesses the files of a volume");
      return pipedSession((pipes) =>
        serveVolumeFiles(
          { volumes, thread: this.#thread },
          containerIdOf(execId),
          volumeFiles,
          pipes,
        ),
      );
    }
    if (debug) {
      log.info({ taskId, image: debug.image }, "a manager runs tools beside a task");
      return debugSession(command, debug, execId, this.#deps);
    }
    if (port) {
      log.info({ taskId, port }, "a manager connects to a port of a task");
      const { pid } = runtime.info(id);
      return pipedSession((pipes) => forwardPort(pid, port, pipes));
    }
    log.info({ taskId }, "a manager runs a command in a task");
    return await runtime.exec(id, {
      ...spec,
      // Only the node knows the entrypoint and the command of the image.
      args: command.oneOff ? runtime.spec(id).args : spec.args,
      cwd: workingDir,
      ...(consoleSize === null ? {} : { consoleSize }),
    });
  }
}
