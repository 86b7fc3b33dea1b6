import type { Duplex, Writable } from "node:stream";
import { Multiplexer, type MultiplexerEvents } from "../../../base/channels/multiplexer.ts";
import { ClusterError } from "../../../base/errors.ts";
import { countGarbage } from "../../../base/young-garbage.ts";

/** Runs the channels of `callerProtocol` on a socket, until that closes. */
export function channelsOn(socket: Duplex, events: Omit<MultiplexerEvents, "onIdle">): Multiplexer {
  const channels = new Multiplexer(socket, { ...events, onIdle() {} });
  socket.on("data", (chunk: Buffer) => {
    channels.receive(chunk);
    countGarbage(chunk.length);
  });
  socket.on("error", () => {}); // "close" follows.
  socket.once("close", () => channels.handleDisconnect(lostConnection()));
  return channels;
}

/** Resolves when the next chunk may be written. */
export function writeTo(channel: Writable, chunk: Buffer): Promise<void> {
  countGarbage(chunk.length); // Its frames are copies.
  return new Promise((resolve, reject) => {
    channel.write(chunk, (error) => (error ? reject(error) : resolve()));
  });
}

export function lostConnection(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the connection to its node was lost");
}
