import type { Readable } from "node:stream";
import { setStarvationAwareTimer } from "../../base/async/starvation-aware-timer.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, type ErrorCode } from "../../base/errors.ts";
import { tryJson } from "../../base/json-field.ts";
import { spawn } from "../../base/spawn.ts";
import type { ContainerPaths, FolderLayout } from "../container-paths.ts";
import type { ContainerSpec } from "../container-spec.ts";

const createTimeoutMs = 60_000;
/** The timeout runs in two halves, so that one suspension of this process cannot use up all of it. */
const timeoutSteps = 2;
/** The descriptor of the "sync pipe", on which conmon reports the result of the creation. */
const syncFd = 3;
const syncBytesMax = 64 * 1024;
const stderrChunksMax = 16;

export interface ConmonOptions {
  readonly conmonPath: string;
  readonly runcPath: string;
  readonly layout: FolderLayout;
  readonly spec: Pick<ContainerSpec, "id" | "name" | "tty" | "openStdin" | "keepStdinOpen">;
  readonly folders: ContainerPaths;
  readonly logMaxBytes: number;
}

/** The arguments of conmon for one container. */
export function conmonArgs(options: ConmonOptions): string[] {
  const { spec, layout, folders } = options;
  return [
    ...["--api-version", "1", "--cid", spec.id, "--cuuid", spec.id, "--name", spec.name],
    ...["--runtime", options.runcPath],
    ...["--runtime-arg", "--root", "--runtime-arg", layout.runcRoot],
    ...["--bundle", folders.bundle, "--container-pidfile", folders.pidFile],
    ...["--conmon-pidfile", folders.conmonPidFile],
    // conmon reports no exit code if it cannot write to --persist-dir, so keep that off the data root.
    ...["--exit-dir", layout.exits, "--persist-dir", folders.bundle],
    ...["--log-path", `k8s-file:${folders.log}`, "--log-size-max", String(options.logMaxBytes)],
    ...["--log-level", "error", "--full-attach", "--no-sync-log"],
    ...(spec.tty ? ["--terminal"] : []),
    ...(spec.openStdin ? ["--stdin"] : []),
    ...(spec.openStdin && spec.keepStdinOpen ? ["--leave-stdin-open"] : []),
  ];
}

/**
 * Creates a container with conmon, which holds its standard streams and keeps running when this process ends. Resolves
 * with the pid of the container's first process, which waits for `start`. Throws INTERNAL with the message of the OCI
 * runtime when that fails, FAILED_PRECONDITION when the image's program cannot be run.
 */
export async function launchConmon(options: ConmonOptions, clock: Clock): Promise<number> {
  const child = spawn(options.conmonPath, conmonArgs(options), {
    // conmon writes an "oom" file to its working directory, so each container needs its own.
    cwd: options.folders.bundle,
    detached: true,
    stdio: ["ignore", "ignore", "pipe", "pipe"],
    env: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", _OCI_SYNCPIPE: String(syncFd) },
  });
  const stderr: Buffer[] = [];
  child.stderr?.on("data", (chunk: Buffer) => {
    if (stderr.length < stderrChunksMax) stderr.push(chunk);
  });
  const sync = child.stdio[syncFd] as Readable;
  return await new Promise<number>((resolve, reject) => {
    let text = "";
    const settle = (finish: () => void) => {
      timer.cancel();
      sync.destroy();
      child.stderr?.destroy();
      finish();
    };
    const fail = (reason: string) => {
      const message = `cannot create container ${options.spec.name}: ${reason}`;
      settle(() => reject(new ClusterError(launchErrorCode(reason), message)));
    };
    const timer = setStarvationAwareTimer(clock, createTimeoutMs, timeoutSteps, () => {
      child.kill("SIGKILL");
      fail(`conmon did not answer within ${createTimeoutMs} ms`);
    });
    child.on("error", (error) => fail(`cannot run conmon: ${error.message}`));
    sync.on("data", (chunk: Buffer) => {
      text += chunk.toString();
      if (!text.includes("\n") && text.length < syncBytesMax) return;
      const result = parseSyncMessage(text);
      if (result.pid > 0) settle(() => resolve(result.pid));
      else fail(result.message);
    });
    sync.on("end", () => {
      const output = Buffer.concat(stderr).toString().trim();
      fail(output === "" ? "conmon ended without an answer" : output);
    });
  });
}

/** Returns FAILED_PRECONDITION for errors that the user can fix, such as a missing or non-executable program. */
function launchErrorCode(reason: string): ErrorCode {
  const userErrorPattern =
    /exec: |executable file not found|exec format error|mkdir .*: not a directory/;
  return userErrorPattern.test(reason) ? "FAILED_PRECONDITION" : "INTERNAL";
}

/** Parses conmon's message on the sync pipe: a pid, or -1 with the error of the OCI runtime. */
export function parseSyncMessage(text: string): { pid: number; message: string } {
  const value = tryJson(text.split("\n", 1)[0] ?? "");
  if (typeof value !== "object" || value === null) {
    return { pid: -1, message: `conmon answered "${text.slice(0, 200)}"` };
  }
  const pid = "data" in value && typeof value.data === "number" ? value.data : -1;
  const message = "message" in value && typeof value.message === "string" ? value.message : "";
  return { pid, message: runtimeReason(message) };
}

/**
 * The reason in the output of runc, whose lines are such as `time=… level=error msg="…"`, or plain text. Warnings come
 * before the error, and only count when there is nothing else.
 */
export function runtimeReason(text: string): string {
  const lines = text.split("\n").filter((line) => line.trim() !== "");
  const errors = lines.filter((line) => !/^(time="[^"]*" )?level=(warning|info|debug) /.test(line));
  const messages = (errors.length > 0 ? errors : lines).map((line) =>
    (/msg="((?:[^"\\]|\\.)*)"/.exec(line)?.[1] ?? line).replaceAll('\\"', '"').trim(),
  );
  const reason = [...new Set(messages)].join("; ");
  return reason === "" ? "the container runtime gave no reason" : reason;
}
