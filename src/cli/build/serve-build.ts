import { createServer, type ServerHttp2Stream } from "node:http2";
import { connect } from "node:net";
import { type Duplex, PassThrough, pipeline, Readable } from "node:stream";
import { json, text } from "node:stream/consumers";
import { type OfferJson, sessionCalls } from "../../api/wire/build-session.ts";
import { ClusterError } from "../../base/errors.ts";
import type { WantedFiles } from "../../base/file-selection/match-source.ts";
import { collectingBehind } from "../../base/young-garbage.ts";
import { type LocalContext, unreadableContext } from "./context-files.ts";
import { OfferedContext } from "./offered-context.ts";

/** All that the daemon may ask for. */
export interface Offer {
  readonly dockerfile: Buffer;
  readonly headers: Readonly<Record<string, string>>;
  /** By name. That of the build's own is "". */
  readonly contexts: ReadonlyMap<string, LocalContext>;
  /** The paths of the sockets of ssh agents, by id. */
  readonly agents: ReadonlyMap<string, string>;
}

/** Answers the daemon's calls on an upgraded connection, and returns the lines of the build. Closing them ends it. */
export function serveBuild(socket: Duplex, offer: Offer, signal: AbortSignal): Readable {
  const lines = new PassThrough();
  const contexts = new Map(
    [...offer.contexts].map(([name, one]) => [name, new OfferedContext(one)]),
  );
  let lost: Error | undefined;
  const fail = (error: Error): void => {
    if (!lines.writableEnded) lines.destroy(error);
  };
  async function* orFail<T>(parts: Iterable<T>): AsyncGenerator<T> {
    const iterator = parts[Symbol.iterator]();
    try {
      for (let next = step(iterator); next.done !== true; next = step(iterator)) yield next.value;
    } finally {
      iterator.return?.();
    }
  }
  const step = <T>(iterator: Iterator<T>): IteratorResult<T> => {
    try {
      return iterator.next();
    } catch (cause) {
      fail(unreadableContext(cause));
      throw cause;
    }
  };
  const answer = async (
    call: ServerHttp2Stream,
    { pathname, searchParams }: URL,
  ): Promise<void> => {
    const name = searchParams.get("name") ?? "";
    const [context, agent] = [contexts.get(name), offer.agents.get(name)];
    const send = (parts: AsyncIterable<Buffer | string>) =>
      pipeline(Readable.from(parts, { objectMode: false }), call, () => {});
    call.respond();
    if (pathname === sessionCalls.offer)
      call.end(`${JSON.stringify(offerJson(offer, contexts))}\n`);
    else if (pathname === sessionCalls.list && context) {
      const body = await text(call.iterator({ destroyOnReturn: false }));
      send(orFail(context.listLines(body ? (JSON.parse(body) as WantedFiles) : undefined)));
    } else if (pathname === sessionCalls.files && context) {
      const positions = (await json(call.iterator({ destroyOnReturn: false }))) as number[];
      send(collectingBehind(orFail(context.contents(positions))));
    } else if (pathname === sessionCalls.agent && agent)
      pipeline(call, connect(agent), call, () => {});
    else if (pathname === sessionCalls.output) {
      // Node also ends a request in the usual way when its connection breaks.
      call.on("end", () => call.aborted || call.destroyed || lines.end());
      call.pipe(lines, { end: false });
    } else call.destroy();
  };
  const server = createServer().on("stream", (call, headers) => {
    call.on("error", () => {});
    answer(call, new URL(headers[":path"] ?? "", "http://client")).catch(() => call.destroy());
  });
  const onAbort = (): void => fail(new Error("interrupted"));
  signal.addEventListener("abort", onAbort, { once: true });
  if (signal.aborted) onAbort();
  lines.once("close", () => {
    signal.removeEventListener("abort", onAbort);
    socket.destroy();
  });
  socket.on("error", (error) => {
    lost = error;
  });
  socket.once("close", () => {
    const message = "the connection to the node that builds ended before the build did";
    fail(new ClusterError("UNAVAILABLE", message, { cause: lost }));
  });
  // Node would refuse a socket with TLS whose handshake has not chosen HTTP/2.
  server.emit("connection", Object.assign(socket, { allowHalfOpen: false, alpnProtocol: "h2" }));
  return lines;
}

function offerJson(offer: Offer, contexts: ReadonlyMap<string, OfferedContext>): OfferJson {
  const headers = Object.entries(offer.headers).map(([name, value]) => [name.toLowerCase(), value]);
  return {
    dockerfile: offer.dockerfile.toString(),
    headers: Object.fromEntries(headers),
    folders: [...contexts].map(([name, { identity }]) => ({ name, ...identity })),
    agents: [...offer.agents.keys()],
  };
}
