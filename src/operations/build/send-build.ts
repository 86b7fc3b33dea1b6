import { stat } from "node:fs/promises";
import type { Readable } from "node:stream";
import type { BuildLineJson } from "../../api/wire/build.ts";
import { folderContext, imageContextPrefix } from "../../api/wire/build-session.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { linesOf } from "../../client/connection/lines-of.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import type { OperationSession } from "../session.ts";
import { type LocalContext, openContext } from "./context-files.ts";

export interface BuildCall extends Pick<LocalContext, "view" | "onList"> {
  readonly query: URLSearchParams;
  readonly headers: Readonly<Record<string, string>>;
  readonly directory: string;
  readonly dockerfile: Buffer;
  /** Undefined if the Dockerfile is not a file. */
  readonly dockerfilePath: string | undefined;
  /** For each name, a folder or "docker-image://NAME". */
  readonly contexts: ReadonlyMap<string, string>;
  /** "ID" or "ID=PATH" for each ssh agent. */
  readonly ssh: readonly string[];
  /** Keeps a manager from sending the build to another node. */
  readonly isLocal?: boolean;
}

/** HTTP statuses from dockerd, which has no build sessions (404), or from a daemon behind a proxy that drops connection upgrades (426). */
const sessionUnsupportedStatuses = [404, 426];

/** Builds an image on the daemon, streams the log to `onOutput`, and resolves with the image's metadata. */
export async function sendBuild(
  session: Pick<OperationSession, "client" | "interrupted">,
  call: BuildCall,
  onOutput: (text: string) => void,
): Promise<BuildLineJson["aux"]> {
  const ended = new AbortController();
  try {
    const context = {
      ...(await openContext(call.directory, call.dockerfilePath)),
      view: call.view,
      onList: call.onList,
    };
    const body =
      (await sendViaSession(session, call, context, ended.signal)) ??
      (await sendAsArchive(session, call, context));
    let result: BuildLineJson["aux"];
    let isComplete = false;
    for await (const line of linesOf(body)) {
      const { error, stream, aux } = JSON.parse(line) as BuildLineJson;
      if (error !== undefined) throw new Error(error);
      if (stream !== undefined) onOutput(stream);
      result = aux ?? result;
      // The line with `aux`, the image's metadata, marks success. A quiet build sends only one line.
      isComplete ||= aux !== undefined || call.query.get("q") === "true";
    }
    if (isComplete) return result;
    throw new ClusterError("UNAVAILABLE", "the connection ended before the build did");
  } finally {
    ended.abort();
  }
}

/** Lets the daemon request files on demand. Resolves with undefined if build sessions are not supported. */
async function sendViaSession(
  { client, interrupted }: Pick<OperationSession, "client" | "interrupted">,
  call: BuildCall,
  mainContext: LocalContext,
  ended: AbortSignal,
): Promise<Readable | undefined> {
  // Loading these modules late keeps `--help` and completion fast.
  const { serveBuild } = await import("./serve-build.ts");
  const { openAgents } = await import("./ssh-agents.ts");
  // The main context is named "".
  const contexts = new Map([["", mainContext]]);
  // The daemon is told each named context's image, or just that it is a folder.
  const declaredContexts = new Map(call.contexts);
  for (const [name, value] of call.contexts) {
    if (value.startsWith(imageContextPrefix)) continue;
    if ((await stat(value).catch(() => undefined))?.isDirectory() !== true) {
      const message = `the context ${name} must be a folder or ${imageContextPrefix}IMAGE, which ${value} is not`;
      throw invalidArgument(message);
    }
    contexts.set(name, { ...mainContext, ...(await openContext(value)) });
    declaredContexts.set(name, folderContext);
  }
  const agents = await openAgents(call.ssh, ended);
  const query = new URLSearchParams(call.query);
  query.set("contexts", JSON.stringify(Object.fromEntries(declaredContexts)));
  if (call.isLocal) query.set("local", "true");
  const socket = await client
    .buildSession(query, interrupted)
    .catch(ignoring(...sessionUnsupportedStatuses));
  return socket && serveBuild(socket, { ...call, contexts, agents }, interrupted);
}

async function sendAsArchive(
  { client, interrupted }: Pick<OperationSession, "client" | "interrupted">,
  { query, headers, dockerfile, contexts, ssh }: BuildCall,
  context: LocalContext,
): Promise<Readable> {
  if (contexts.size > 0 || ssh.length > 0) {
    const message =
      "named contexts and ssh need skepd, and any proxy before it must pass on upgrades of connections";
    throw new ClusterError("UNIMPLEMENTED", message);
  }
  const { packContext } = await import("./pack-context.ts");
  const upload = packContext(context, dockerfile);
  return await client
    .build(query, { headers, upload, signal: interrupted })
    .catch((error: unknown) => {
      throw upload.errored ?? error;
    });
}
