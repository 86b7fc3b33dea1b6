import { untilAborted } from "../../../base/async/deadline.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import type { ExecInput } from "../../../gen/skep/ExecInput.ts";
import type { ExecOutputInput } from "../../../gen/skep/ExecOutput.ts";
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
import { serveVolumeFiles } from "./volume-files.ts";

/** Keeps each message below the size that managers accept from workers. */
const chunkBytesMax = 32 * 1024;

export interface ExecRunnerDeps extends DebugDeps {
  readonly channels: Pick<ChannelPool, "serverStream" | "upload">;
  readonly runtime: Pick<ContainerRuntime, "exec" | "info"> & DebugDeps["runtime"];
  readonly volumes: Volumes;
  readonly serveBuild: (build: SentBuild, pipes: Pipes) => Promise<void>;
  readonly log: Logger;
}

type Send = (output: ExecOutputInput) => Promise<void>;

/**
 * Runs the commands that managers start on this node: exec and debug sessions, port forwards, builds and volume file
 * access. A command is killed when its caller disconnects.
 */
export class ExecRunner implements WorkerPart {
  readonly #deps: ExecRunnerDeps;
  readonly #running = new Map<string, AbortController>();
  readonly #thread = new ArchiveThread();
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
  stop(why: "stop" | "leave"): void {
    if (why === "leave") return;
    for (const ended of this.#running.values()) ended.abort();
  }

  async #run(leader: string, execId: string, signal: AbortSignal): Promise<void> {
    const { channels } = this.#deps;
    const inputs = channels.serverStream(leader, "TaskExec", "Take", { execId }, { signal });
    const command = (await inputs.next()).value?.command;
    if (!command) return;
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
        await Promise.race([copyOutput(session, send), upload.response]);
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
        serveVolumeFiles({ volumes, thread: this.#thread }, containerIdOf(execId), volumeFiles, pipes),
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

async function copyInput(
  inputs: AsyncIterable<ExecInput>,
  session: ExecSession,
  signal: AbortSignal,
): Promise<void> {
  for await (const { stdin, closeStdin, resize, interrupt } of inputs) {
    if (resize !== null) session.resize(resize.height, resize.width);
    if (interrupt) await session.kill("SIGINT");
    if (stdin.length > 0)
      await untilAborted(new Promise((written) => session.stdin.write(stdin, written)), signal);
    if (closeStdin) session.stdin.end();
  }
}

async function copyOutput(session: ExecSession, send: Send): Promise<void> {
  // Drain the output even if the caller is gone, because runc cannot exit until it is read.
  const trySend: Send = (output) => send(output).catch(() => {});
  const copy = async (name: "stdout" | "stderr"): Promise<void> => {
    const chunks: AsyncIterable<Buffer> = session[name];
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += chunkBytesMax) {
        await trySend({ [name]: chunk.subarray(at, at + chunkBytesMax) });
      }
    }
  };
  await trySend({ pid: await session.pid() });
  await Promise.all([copy("stdout"), copy("stderr")]);
  await trySend({ exitCode: await session.wait() });
}
