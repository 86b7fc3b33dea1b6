import { PassThrough, Transform } from "node:stream";
import { finished } from "node:stream/promises";
import { errorMessage } from "../../../base/errors.ts";
import type { DebugRequest } from "../../../gen/skep/DebugRequest.ts";
import type { ExecCommand } from "../../../gen/skep/ExecCommand.ts";
import type { ImageStore } from "../../../image/image-store.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import type { ContainerRuntime } from "../../../runtime/container-runtime.ts";
import type { ExecSession } from "../../../runtime/exec/exec.ts";
import type { TaskImages } from "../../images/worker/task-images.ts";

const [notStartedExitCode, interruptedExitCode] = [125, 130];
const controlC = 3;

export interface DebugDeps {
  readonly runtime: Pick<ContainerRuntime, "debug" | "freezer" | "spec">;
  readonly images: Pick<ImageStore, "find" | "hold" | "layerPaths">;
  readonly taskImages: Pick<TaskImages, "obtain">;
}

/** Fetches the image for `service debug` and runs the command. Returns at once, so the caller can cancel the fetch. */
export function debugSession(
  { taskId, env, user, tty, openStdin, workingDir: cwd, consoleSize }: ExecCommand,
  { image: name, registryAuth, args }: DebugRequest,
  execId: string,
  { runtime, images, taskImages }: DebugDeps,
): ExecSession {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const printError = (text: string) => stderr.write(`${text}${tty ? "\r\n" : "\n"}`);
  const [cancelled, ended] = [new AbortController(), new AbortController()];
  let session: ExecSession | undefined;
  let size = consoleSize;
  const stdin = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      if (tty && session === undefined && chunk.includes(controlC)) cancelled.abort();
      done(null, chunk);
    },
  });

  async function run(): Promise<number> {
    if (images.find(name) === undefined) printError(`Fetching image ${name}`);
    const image = await taskImages.obtain(name, registryAuth, cancelled.signal).catch((cause) => {
      throw new Error(`${errorMessage(cause)}; --image chooses another one`, { cause });
    });
    images.hold(image.id, ended.signal);
    const id = containerIdOf(taskId);
    await runtime.freezer.thawed(runtime.spec(id));
    cancelled.signal.throwIfAborted();
    session = await runtime.debug.start(id, execId, {
      args,
      env,
      user,
      tty,
      openStdin,
      cwd,
      ...(size && { consoleSize: size }),
      layerPaths: images.layerPaths(image),
      imageEnv: image.config.env,
    });
    if (cancelled.signal.aborted) await session.kill("SIGKILL");
    stdin.pipe(session.stdin);
    session.stdout.pipe(stdout, { end: false });
    session.stderr.pipe(stderr, { end: false });
    const [exitCode] = await Promise.all([
      session.wait(),
      finished(session.stdout),
      finished(session.stderr),
    ]);
    return exitCode;
  }

  const exited = run()
    .catch((error: unknown) => {
      if (cancelled.signal.aborted) return interruptedExitCode;
      printError(errorMessage(error));
      return notStartedExitCode;
    })
    .finally(() => {
      ended.abort();
      stdout.end();
      stderr.end();
    });
  return {
    stdin,
    stdout,
    stderr,
    wait: () => exited,
    pid: async () => 0,
    resize(height, width) {
      size = { height, width };
      session?.resize(height, width);
    },
    kill: async (signal) => (session ? await session.kill(signal) : cancelled.abort()),
  };
}
