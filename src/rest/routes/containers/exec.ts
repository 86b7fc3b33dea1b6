import { newContainerId } from "../../../base/ids.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import {
  checkCanExec,
  lostExitCode,
  mayHaveStarted,
  unknownOutcome,
} from "../../../platform/exec/model/task-exec.ts";
import type { ExecOptions, StdioSession } from "../../backend/containers.ts";
import type { ExecRecord } from "../../exec-registry.ts";
import { findContainer, taskIdOf } from "../../find-container.ts";
import { readJson, readOptionalJson } from "../../http/body.ts";
import { parseDetachKeys } from "../../http/detach-keys.ts";
import { badRequest, HttpError, notFound } from "../../http/http-error.ts";
import { created, empty, ok, type Reply } from "../../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../../http/request.ts";
import { outputType } from "../../streams.ts";
import { readConsoleSize } from "../../translate/containers/console-size.ts";
import { JsonObject } from "../../translate/fields/json-object.ts";
import { getTask } from "../tasks.ts";
import { emitContainerEvent } from "./container-event.ts";
import { terminalSize } from "./container-streams.ts";
import { serveStdio } from "./serve-stdio.ts";

/** Events are kept in memory, so a longer command is cut off in them. */
const eventCommandMax = 4096;

/** /containers/{id}/exec, /tasks/{id}/exec, and the paths below /exec */
export const execRoutes: readonly Route[] = [
  { method: "POST", pattern: "/containers/{id}/exec", handler: create },
  { method: "POST", pattern: "/tasks/{id}/exec", handler: createInTask, cluster: true },
  { method: "POST", pattern: "/exec/{id}/start", handler: start },
  { method: "POST", pattern: "/exec/{id}/resize", handler: resize },
  { method: "GET", pattern: "/exec/{id}/json", handler: inspect },
];

async function create(request: RestRequest, context: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const container = await findContainer(context, param(request, "id"));
  if (container.state === "paused") {
    const text = `container ${param(request, "id")} is paused, unpause the container before exec`;
    throw new HttpError(409, text);
  }
  if (container.state !== "running") {
    throw new HttpError(409, `container ${container.id} is not running`);
  }
  const record = newRecord(object, container.id, context);
  await context.authorizeExec?.(taskIdOf(container), record.options);
  context.execs.add(record);
  emitContainerEvent(context, container, `exec_create: ${commandOf(record)}`, {
    execID: record.id,
  });
  return created({ Id: record.id });
}

// Not part of Docker's API, which reaches only the containers of one node.
async function createInTask(request: RestRequest, context: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const task = await getTask(context, param(request, "id"));
  checkCanExec(task);
  const record = { ...newRecord(object, containerIdOf(task.id), context), taskId: task.id };
  await context.authorizeExec?.(task.id, record.options);
  context.execs.add(record);
  return created({ Id: record.id });
}

function newRecord(object: JsonObject, containerId: string, context: RestContext): ExecRecord {
  const args = object.texts("Cmd");
  if (args.length === 0) throw badRequest("No exec command specified");
  const detachKeys = object.text("DetachKeys");
  parseDetachKeys(detachKeys); // Validates the keys: throws if one is unknown.
  return {
    id: newContainerId(context.random),
    owner: context.identity?.User,
    containerId,
    options: {
      args,
      env: object.texts("Env"),
      workingDir: object.text("WorkingDir"),
      user: object.text("User"),
      tty: object.flag("Tty"),
      privileged: object.flag("Privileged"),
      consoleSize: readConsoleSize(object),
    },
    attachStdin: object.flag("AttachStdin"),
    attachStdout: object.flag("AttachStdout"),
    attachStderr: object.flag("AttachStderr"),
    detachKeys,
    started: false,
  };
}

async function start(request: RestRequest, context: RestContext): Promise<Reply> {
  const record = getExec(request, context);
  const object = new JsonObject((await readOptionalJson(request)) ?? {});
  const { run, emit } = await targetOf(record, context);
  if (record.started) return alreadyStartedReply(request, record, object);
  const options = {
    ...record.options,
    consoleSize: readConsoleSize(object) ?? record.options.consoleSize,
  };
  record.started = true;
  if (object.flag("Detach")) {
    const session = await startExec(record, emit, () => run(options));
    session.stdout.resume();
    session.stderr.resume();
    return empty(200);
  }
  // A client that starts the command without a terminal expects frames, even if the command has one.
  const tty = record.options.tty && object.flag("Tty");
  return serveStdio({
    contentType: outputType(request, tty),
    tty,
    stdin: record.attachStdin,
    stdout: record.attachStdout,
    stderr: record.attachStderr,
    detachKeys: record.options.tty ? parseDetachKeys(record.detachKeys) : undefined,
    onDetach: () => emit("exec_detach"),
    // For an exec in a task, periodic empty frames detect a lost client.
    probeClock: record.taskId === undefined ? undefined : context.clock,
    open: (stdin) => startExec(record, emit, () => run({ ...options, stdin })),
    ended: () => record.ended,
  });
}

// Compose's `watch` attaches to a command and then starts it again. Like Docker, report the error in the output stream,
// which Compose ignores. Only a detached start gets an HTTP error.
function alreadyStartedReply(request: RestRequest, record: ExecRecord, object: JsonObject): Reply {
  const text = `exec ${record.id} has been started already`;
  if (object.flag("Detach")) throw new HttpError(409, text);
  const tty = record.options.tty && object.flag("Tty");
  return serveStdio({
    contentType: outputType(request, tty),
    tty,
    stdin: false,
    stdout: true,
    stderr: true,
    open: () => Promise.reject(new Error(text)),
  });
}

async function resize(request: RestRequest, context: RestContext): Promise<Reply> {
  const record = getExec(request, context);
  const { height, width } = terminalSize(request);
  if (record.session === undefined) throw new HttpError(409, `exec ${record.id} is not running`);
  await record.session.resize(height, width);
  return empty(200);
}

async function inspect(request: RestRequest, context: RestContext): Promise<Reply> {
  const record = getExec(request, context);
  const [entrypoint = "", ...rest] = record.options.args;
  return ok({
    ID: record.id,
    Running: record.started && record.exitCode === undefined,
    ExitCode: record.exitCode ?? null,
    ProcessConfig: {
      tty: record.options.tty,
      entrypoint,
      arguments: rest,
      privileged: record.options.privileged,
      user: record.options.user,
    },
    OpenStdin: record.attachStdin,
    OpenStderr: record.attachStderr,
    OpenStdout: record.attachStdout,
    CanRemove: record.exitCode !== undefined,
    ContainerID: record.containerId,
    DetachKeys: record.detachKeys,
    Pid: record.session?.pid ?? 0,
  });
}

// The IDs are no secret, since events have them. As in Docker, an administrator may use anybody's.
function getExec(request: RestRequest, { execs, identity }: RestContext): ExecRecord {
  const id = param(request, "id");
  const record = execs.get(id);
  const mayUse = record?.owner === identity?.User || identity?.Rights.includes("admin");
  if (record === undefined || !mayUse) throw notFound(`No such exec instance: ${id}`);
  return record;
}

function commandOf({ options }: ExecRecord): string {
  const [program, ...args] = options.args;
  return `${program} ${args.join(" ")}`.slice(0, eventCommandMax);
}

type EmitExecEvent = (action: string, extra?: Readonly<Record<string, string>>) => void;

interface ExecTarget {
  readonly run: (options: ExecOptions) => Promise<StdioSession>;
  readonly emit: EmitExecEvent;
}

async function targetOf(
  { id, taskId, containerId }: ExecRecord,
  context: RestContext,
): Promise<ExecTarget> {
  const { node } = context.backend;
  // A node has events only for its own containers.
  if (taskId !== undefined)
    return { run: (options) => node.execInTask(taskId, options), emit() {} };
  // If the container was removed meanwhile, the client must get an error instead of empty output.
  const container = await findContainer(context, containerId);
  return {
    run: (options) => node.containers.exec(containerId, options),
    emit: (action, extra) =>
      emitContainerEvent(context, container, action, { execID: id, ...extra }),
  };
}

async function startExec(
  record: ExecRecord,
  emit: EmitExecEvent,
  open: () => Promise<StdioSession>,
) {
  const recordExit = (exitCode: number) => {
    record.exitCode = exitCode;
    emit("exec_die", { exitCode: String(exitCode) });
  };
  emit(`exec_start: ${commandOf(record)}`);
  try {
    const session = await open();
    record.session = session;
    record.ended = session.wait().then(recordExit, () => recordExit(lostExitCode));
    return session;
  } catch (error) {
    // If the connection to the task's node broke, the command may be running nevertheless.
    const isOutcomeUnknown = record.taskId !== undefined && mayHaveStarted(error);
    // 126 is the exit code of shells for a command that cannot be executed.
    recordExit(isOutcomeUnknown ? lostExitCode : 126);
    throw isOutcomeUnknown ? unknownOutcome(error) : error;
  }
}
