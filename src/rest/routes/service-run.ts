import { errorMessage } from "../../base/errors.ts";
import { newContainerId } from "../../base/ids.ts";
import {
  lostExitCode,
  mayHaveStarted,
  unknownOutcome,
} from "../../platform/exec/model/task-exec.ts";
import { oneOffCommand, type StartRun } from "../backend/runs.ts";
import { readJson } from "../http/body.ts";
import { badRequest, HttpError, notFound } from "../http/http-error.ts";
import { created, empty, ok, type Reply, type UpgradeReply } from "../http/reply.ts";
import { param, type RestContext, type RestRequest, type Route } from "../http/request.ts";
import type { RunRecord } from "../run-registry.ts";
import { multiplexedType } from "../streams.ts";
import { readConsoleSize } from "../translate/containers/console-size.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { terminalSize } from "./containers/container-streams.ts";
import { serveStdio } from "./containers/serve-stdio.ts";
import { describeManualEdit } from "./manual-edit.ts";
import { startedRunReply } from "./runs.ts";
import { getService } from "./services.ts";

/** One-off tasks, which are not part of Docker's API. The paths below /runs are like those below /exec. */
export const serviceRunRoutes: readonly Route[] = [
  { method: "POST", pattern: "/services/{id}/run", handler: create, cluster: true },
  { method: "POST", pattern: "/runs/{id}/start", handler: start },
  { method: "POST", pattern: "/runs/{id}/resize", handler: resize },
  { method: "POST", pattern: "/runs/{id}/interrupt", handler: interrupt },
  { method: "GET", pattern: "/runs/{id}/json", handler: inspect },
];

async function create(request: RestRequest, context: RestContext): Promise<Reply> {
  const object = new JsonObject(await readJson(request));
  const service = await getService(context, param(request, "id"));
  const options = {
    slot: object.integer("Slot"),
    entrypoint: object.texts("Entrypoint"),
    author: describeManualEdit(request, context, []).user,
    ...readProcess(object),
  };
  if (object.flag("Detach")) {
    if (object.flag("AttachStdin")) throw badRequest("a detached command cannot have AttachStdin");
    const command = oneOffCommand(service, options);
    return await startedRunReply(context.backend.cluster.startDetachedRun(command));
  }
  const start = await context.backend.node.prepareRun(service, options);
  return addRun(context, start, object.flag("AttachStdin"));
}

/** Reads the fields that a run has in common with an exec. */
export function readProcess(object: JsonObject) {
  return {
    args: object.texts("Cmd"),
    env: object.texts("Env"),
    workingDir: object.text("WorkingDir"),
    user: object.text("User"),
    tty: object.flag("Tty"),
    consoleSize: readConsoleSize(object) ?? null,
  };
}

/** Records a run that only this user can start, and replies with its ID. */
export function addRun(context: RestContext, start: StartRun, attachStdin: boolean): Reply {
  const Id = newContainerId(context.random);
  context.runs.add(Id, { owner: ownerOf(context), attachStdin, start });
  return created({ Id });
}

// The output is framed even with a terminal, so that empty frames can probe whether the client is still connected.
async function start(request: RestRequest, context: RestContext): Promise<Reply> {
  const record = getRun(request, context);
  const startRun = record.start;
  if (startRun === undefined) throw new HttpError(409, "this run has been started already");
  record.start = undefined;
  const reply = serveStdio({
    contentType: multiplexedType,
    tty: false,
    stdin: record.attachStdin,
    stdout: true,
    stderr: true,
    probeClock: context.clock,
    async open(stdin, signal) {
      try {
        record.session = await startRun(stdin, signal);
        return record.session;
      } catch (error) {
        const isOutcomeUnknown = mayHaveStarted(error);
        record.exitCode = isOutcomeUnknown ? lostExitCode : notStartedExitCode(errorMessage(error));
        throw isOutcomeUnknown ? unknownOutcome(error) : error;
      }
    },
    async ended() {
      record.exitCode = (await record.session?.wait()) ?? lostExitCode;
    },
  });
  const serve: UpgradeReply["serve"] = async (pipe, signal) => {
    try {
      await reply.serve(pipe, signal);
    } finally {
      record.exitCode ??= lostExitCode;
    }
  };
  return { ...reply, serve };
}

async function resize(request: RestRequest, context: RestContext): Promise<Reply> {
  const { height, width } = terminalSize(request);
  await sessionOf(getRun(request, context)).resize(height, width);
  return empty(200);
}

async function interrupt(request: RestRequest, context: RestContext): Promise<Reply> {
  await sessionOf(getRun(request, context)).interrupt();
  return empty(200);
}

async function inspect(request: RestRequest, context: RestContext): Promise<Reply> {
  return ok({ ExitCode: getRun(request, context).exitCode ?? null });
}

function getRun(request: RestRequest, context: RestContext): RunRecord {
  const record = context.runs.get(param(request, "id"), ownerOf(context));
  if (record === undefined) throw notFound(`no such run: ${param(request, "id")}`);
  return record;
}

function sessionOf({ session, exitCode }: RunRecord): NonNullable<RunRecord["session"]> {
  if (session !== undefined && exitCode === undefined) return session;
  throw new HttpError(409, "the command is not running");
}

/** Includes the rights, so that a prepared run becomes unusable when its user's rights change. */
function ownerOf({ identity }: RestContext): string {
  return JSON.stringify([identity?.User, identity?.Rights]);
}

// The exit codes of `docker run`: 125 for a daemon error, 126 for not executable, 127 for not found. "exec: " marks
// runc's errors.
function notStartedExitCode(reason: string): number {
  if (!reason.includes("exec: ")) return 125;
  return /not found|no such file/.test(reason) ? 127 : 126;
}
