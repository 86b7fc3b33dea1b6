import type { Duplex, Writable } from "node:stream";
import { Channel, frameBytesMax, frameKinds } from "./channel.ts";

/** A client that opens more loses its connection. */
export const channelsMax = 512;
const headBytes = 9;
const nothing: Buffer = Buffer.alloc(0);

export interface MultiplexerEvents {
  /** Only the server has it, since only the client opens channels. */
  onChannel?(channel: Duplex): void;
  onNote?(text: string): void;
  /** The last channel has closed. */
  onIdle(): void;
}

/** One end of a connection that carries channels. Its owner passes on what arrives, and tells it of the end. */
export class Multiplexer {
  readonly #output: Writable;
  readonly #events: MultiplexerEvents;
  readonly #channels = new Map<number, Channel>();
  #lastId = 0;
  #unread = nothing;
  #failure: Error | undefined;

  constructor(output: Writable, events: MultiplexerEvents) {
    this.#output = output;
    this.#events = events;
  }

  get isIdle(): boolean {
    return this.#channels.size === 0;
  }

  /** Opens a channel, which can be written at once. Throws if the connection has ended. */
  open(): Duplex {
    if (this.#failure !== undefined) throw this.#failure;
    const channel = this.#add(this.#lastId + 1);
    this.#send(this.#lastId, frameKinds.open);
    return channel;
  }

  note(text: string): void {
    this.#send(0, frameKinds.note, Buffer.from(text));
  }

  /** Takes bytes of the peer. If they break the protocol, the connection is destroyed. */
  receive(chunk: Buffer): void {
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, chunk]);
    while (this.#unread.length >= headBytes && !this.#output.destroyed) {
      const frame = this.#unread;
      const end = headBytes + frame.readUInt32BE(5);
      const fits = end <= headBytes + frameBytesMax;
      if (fits && frame.length < end) return;
      this.#unread = frame.subarray(end);
      const content = frame.subarray(headBytes, end);
      if (!fits || !this.#take(frame.readUInt32BE(1), frame.readUInt8(0), content))
        this.#output.destroy(new Error("the other side has sent a malformed frame"));
    }
  }

  /** The connection has ended. */
  cut(error: Error): void {
    this.#failure ??= error;
    for (const channel of this.#channels.values()) {
      if (this.#events.onChannel) channel.destroy();
      else channel.cut(error);
    }
  }

  #take(id: number, kind: number, content: Buffer): boolean {
    const { onChannel, onNote } = this.#events;
    const channel = this.#channels.get(id);
    if (kind === frameKinds.note) onNote?.(String(content));
    else if (kind === frameKinds.open) {
      if (!onChannel || id <= this.#lastId || this.#channels.size >= channelsMax) return false;
      onChannel(this.#add(id));
    } else if (channel?.receive(kind, content) === false) return false;
    // A server must notice that its client has left, even while it does not read.
    if (kind === frameKinds.close && onChannel) channel?.destroy();
    return true;
  }

  #add(id: number): Channel {
    const channel = new Channel((...frame) => this.#send(id, ...frame));
    this.#lastId = id;
    this.#channels.set(id, channel);
    return channel.once("close", () => {
      this.#channels.delete(id);
      if (this.isIdle) this.#events.onIdle();
    });
  }

  #send(id: number, kind: number, content = nothing, onRoom = (): void => {}): void {
    const frame = Buffer.allocUnsafe(headBytes + content.length);
    frame.writeUInt8(kind);
    frame.writeUInt32BE(id, 1);
    frame.writeUInt32BE(content.length, 5);
    content.copy(frame, headBytes);
    const hasRoom: boolean =
      !this.#output.writable || this.#output.write(frame, () => hasRoom || onRoom());
    if (hasRoom) onRoom();
  }
}
