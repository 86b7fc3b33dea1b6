import type { Duplex } from "node:stream";
import { buildSecretsHeader } from "../../api/wire/build.ts";
import { sessionCalls } from "../../api/wire/build-session.ts";
import type { Clock } from "../../base/clock.ts";
import { invalidArgument } from "../../base/errors.ts";
import {
  type Builder,
  type BuildRequest,
  type BuildSource,
  buildTextBytesMax,
} from "../../model/images/build-request.ts";
import { writeChunk } from "../http/write-reply.ts";
import { jsonLine } from "../streams.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { readCredentials } from "../translate/images/build-request.ts";
import { buildToLines, errorLines } from "./build-lines.ts";
import { ClientCalls, malformed } from "./client-calls.ts";
import { SessionFolder } from "./session-folder.ts";

export interface SessionBuild {
  readonly request: BuildRequest;
  readonly isQuiet: boolean;
  /** The first line of the output. */
  readonly greeting?: string;
}

/** Runs one build for the client on this connection. Errors are sent to the client. Never rejects. */
export async function serveBuildSession(
  build: SessionBuild,
  socket: Duplex,
  {
    builder,
    clock,
    signal,
  }: { builder: Pick<Builder, "build">; clock: Clock; signal: AbortSignal },
): Promise<void> {
  if (socket.destroyed) return;
  const client = new ClientCalls(socket, clock);
  const ended = AbortSignal.any([signal, client.closed]);
  // A client that reads nothing must not keep a cancelled build waiting.
  ended.addEventListener("abort", () => client.close(), { once: true });
  try {
    const output = client.open(sessionCalls.output);
    const onOutput = async (text: string): Promise<void> => {
      if (!build.isQuiet && text !== "") await writeChunk(output, jsonLine({ stream: text }));
    };
    await onOutput(build.greeting ?? "");
    const finalLines = await fetchBuildSource(client)
      .then((source) => buildToLines(builder, build, source, { onOutput, signal: ended }))
      .catch(errorLines);
    output.end(finalLines.map((line) => jsonLine(line)).join(""));
    // Wait for the client's response, so that closing the connection does not cut off the output.
    await client.chunks(output).next();
  } catch {
    // The client has disconnected, so there is nobody to report the error to.
  } finally {
    client.close();
  }
}

/** Asks the client for its offer: the Dockerfile, the credentials, and the folders and ssh agents that it can serve. */
async function fetchBuildSource(client: ClientCalls): Promise<BuildSource> {
  const { value } = await client.values(client.open(sessionCalls.offer).end()).next();
  const offer = new JsonObject(value, "the offer of the build");
  const dockerfile = offer.text("dockerfile");
  if (Buffer.byteLength(dockerfile) > buildTextBytesMax) {
    const message = `the Dockerfile is larger than ${buildTextBytesMax} bytes`;
    throw invalidArgument(message);
  }
  const folders = offer.objects("folders", (folder) => ({
    name: folder.text("name"),
    key: folder.text("key"),
    selection: folder.text("selection"),
  }));
  const agents = offer.texts("agents");
  const headers = [buildSecretsHeader, "x-registry-config"].map((name) => [
    name,
    offer.object("headers")?.text(name),
  ]);
  return {
    ...readCredentials(Object.fromEntries(headers)),
    dockerfile,
    async folder(name, _paths, requestedFiles) {
      const offered = folders.find((folder) => folder.name === name);
      if (offered === undefined) throw malformed(`no folder for the context "${name}"`);
      return new SessionFolder(client, offered, requestedFiles);
    },
    sshAgent: async (id) =>
      agents.includes(id) ? () => client.open(sessionCalls.agent, id) : undefined,
  };
}
