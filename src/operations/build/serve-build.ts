import { createServer, type ServerHttp2Stream } from "node:http2";
import { connect } from "node:net";
import { type Duplex, PassThrough, pipeline, Readable } from "node:stream";
import { json, text } from "node:stream/consumers";
import { type OfferJson, sessionCalls } from "../../api/wire/build-session.ts";
import { ClusterError } from "../../base/errors.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import { withPeriodicGc } from "../../base/young-garbage.ts";
import { type LocalContext, unreadableContextError } from "./context-files.ts";
import { OfferedContext } from "./offered-context.ts";

/** The client-side resources that the daemon may request during a build. */
export interface BuildResources {
  readonly dockerfile: Buffer;
  readonly headers: Readonly<Record<string, string>>;
  /** Build contexts by name. The main context is named "". */
  readonly contexts: ReadonlyMap<string, LocalContext>;
  /** ssh agent socket paths by ID. */
  readonly agents: ReadonlyMap<string, string>;
}

/**
 * Serves the daemon's HTTP/2 requests over an upgraded connection. Returns the build output; closing that stream closes
 * the connection.
 */
export function serveBuild(
  socket: Duplex,
  resources: BuildResources,
  signal: AbortSignal,
): Readable {
  const output = new PassThrough();
  const contexts = new Map(
    [...resources.contexts].map(([name, context]) => [name, new OfferedContext(context)]),
  );
  let socketError: Error | undefined;
  const fail = (error: Error): void => {
    if (!output.writableEnded) output.destroy(error);
  };
  // Iterates by hand, so that only read errors fail the build, and not errors thrown in by the consumer.
  async function* failBuildOnError<T>(parts: Iterable<T>): AsyncGenerator<T> {
    const iterator = parts[Symbol.iterator]();
    try {
      for (let next = nextOrFail(iterator); next.done !== true; next = nextOrFail(iterator))
        yield next.value;
    } finally {
      iterator.return?.();
    }
  }
  const nextOrFail = <T>(iterator: Iterator<T>): IteratorResult<T> => {
    try {
      return iterator.next();
    } catch (cause) {
      fail(unreadableContextError(cause));
      throw cause;
    }
  };
  const handleRequest = async (
    call: ServerHttp2Stream,
    { pathname, searchParams }: URL,
  ): Promise<void> => {
    const name = searchParams.get("name") ?? "";
    const [context, agent] = [contexts.get(name), resources.agents.get(name)];
    const send = (parts: AsyncIterable<Buffer | string>) =>
      pipeline(Readable.from(parts, { objectMode: false }), call, () => {});
    call.respond();
    if (pathname === sessionCalls.offer)
      call.end(`${JSON.stringify(offerJson(resources, contexts))}\n`);
    else if (pathname === sessionCalls.list && context) {
      const body = await text(call.iterator({ destroyOnReturn: false }));
      const wanted = body ? (JSON.parse(body) as RequestedFiles) : undefined;
      send(failBuildOnError(context.listLines(wanted)));
    } else if (pathname === sessionCalls.files && context) {
      const positions = (await json(call.iterator({ destroyOnReturn: false }))) as number[];
      send(withPeriodicGc(failBuildOnError(context.contents(positions))));
    } else if (pathname === sessionCalls.agent && agent)
      pipeline(call, connect(agent), call, () => {});
    else if (pathname === sessionCalls.output) {
      // Node.js also emits "end" when the connection breaks, which must not count as a clean end of output.
      call.on("end", () => {
        if (!call.aborted && !call.destroyed) output.end();
      });
      call.pipe(output, { end: false });
    } else call.destroy();
  };
  const server = createServer().on("stream", (call: ServerHttp2Stream, headers) => {
    call.on("error", () => {});
    handleRequest(call, new URL(headers[":path"] ?? "", "http://client")).catch(() =>
      call.destroy(),
    );
  });
  const onAbort = (): void => fail(new Error("interrupted"));
  signal.addEventListener("abort", onAbort, { once: true });
  if (signal.aborted) onAbort();
  output.once("close", () => {
    signal.removeEventListener("abort", onAbort);
    socket.destroy();
  });
  socket.on("error", (error) => {
    socketError = error;
  });
  socket.once("close", () => {
    const message = "the connection to the node that builds ended before the build did";
    fail(new ClusterError("UNAVAILABLE", message, { cause: socketError }));
  });
  // Fake the ALPN result: Node.js rejects a TLS socket that did not negotiate HTTP/2.
  server.emit("connection", Object.assign(socket, { allowHalfOpen: false, alpnProtocol: "h2" }));
  return output;
}

function offerJson(
  resources: BuildResources,
  contexts: ReadonlyMap<string, OfferedContext>,
): OfferJson {
  const headers = Object.entries(resources.headers).map(([name, value]) => [
    name.toLowerCase(),
    value,
  ]);
  return {
    dockerfile: resources.dockerfile.toString(),
    headers: Object.fromEntries(headers),
    folders: [...contexts].map(([name, { identity }]) => ({ name, ...identity })),
    agents: [...resources.agents.keys()],
  };
}
