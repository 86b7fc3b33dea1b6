import type { Duplex } from "node:stream";
import { type BeaconJson, beaconEveryMs, linkProtocol } from "../api/wire/link.ts";
import { Multiplexer } from "../base/channels/multiplexer.ts";
import type { Clock } from "../base/clock.ts";

export interface LinkDeps {
  readonly clock: Clock;
  /** Ends the link as soon as no request is open. */
  readonly stopping: AbortSignal;
  beacon(): BeaconJson;
  /** Serves the API on a channel. `announce` sends the beacon if it has changed. */
  serve(channel: Duplex, announce: () => void): void;
}

/** Serves the channels of a client that has asked for the protocol of `api/wire/link.ts`. */
export function serveLink(socket: Duplex, head: Buffer, deps: LinkDeps): void {
  const { clock, stopping } = deps;
  let announced = "";
  const announce = (): void => {
    const text = JSON.stringify(deps.beacon());
    if (text !== announced) channels.note(text);
    announced = text;
  };
  const beat = (): void => {
    timer = clock.setTimer(beaconEveryMs, beat);
    if (socket.writableNeedDrain) return;
    announced = "";
    announce();
  };
  const onIdle = (): void => {
    if (stopping.aborted && channels.isIdle) socket.end(() => socket.destroy());
  };
  const channels = new Multiplexer(socket, {
    onChannel: (channel) => deps.serve(channel, announce),
    onIdle,
  });
  let timer = clock.setTimer(beaconEveryMs, beat);
  stopping.addEventListener("abort", onIdle, { once: true });
  socket.once("end", () => socket.destroy());
  socket.once("close", () => {
    timer.cancel();
    channels.cut(new Error("the client has left"));
  });
  socket.write(`HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: ${linkProtocol}\r\n\r\n`);
  announce();
  channels.receive(head);
  socket.on("drain", () => socket.resume());
  socket.on("data", (chunk: Buffer) => {
    channels.receive(chunk);
    if (socket.writableLength > backlogBytesMax) socket.pause();
  });
}

/** A client that is further behind is not heard until it has caught up. */
const backlogBytesMax = 4 * 1024 * 1024;
