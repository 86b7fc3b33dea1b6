import type { Duplex, Writable } from "node:stream";
import { Channel, frameBytesMax, frameKinds } from "./channel.ts";

/** A client that exceeds this many open channels is disconnected. */
export const channelsMax = 512;
/** Frame header: kind (1 byte), channel id (4), content length (4). */
const headerBytes = 9;
const emptyBuffer: Buffer = Buffer.alloc(0);

export interface MultiplexerEvents {
  /** Set only on the server side, since only clients open channels. */
  onChannel?(channel: Duplex): void;
  onNote?(text: string): void;
  /** The last channel has closed. */
  onIdle(): void;
}

/** Multiplexes channels over one connection. The owner feeds in received bytes and reports disconnection. */
export class Multiplexer {
  readonly #output: Writable;
  readonly #events: MultiplexerEvents;
  readonly #channels = new Map<number, Channel>();
  #lastId = 0;
  #unread = emptyBuffer;
  /** What follows `#unread`. It is joined only when `#missingBytes` more have completed the frame. */
  readonly #pieces: Buffer[] = [];
  #missingBytes = 0;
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

  /** Sends a text message that belongs to no channel. Channel ids start at 1. */
  note(text: string): void {
    this.#send(0, frameKinds.note, Buffer.from(text));
  }

  /** Handles bytes from the peer. A protocol violation destroys the connection. */
  receive(chunk: Buffer): void {
    this.#pieces.push(chunk);
    this.#missingBytes -= chunk.length;
    if (this.#missingBytes > 0) return;
    const pieces = this.#pieces.splice(0);
    this.#unread = this.#unread.length === 0 ? chunk : Buffer.concat([this.#unread, ...pieces]);
    while (this.#unread.length >= headerBytes && !this.#output.destroyed) {
      const frame = this.#unread;
      const kind = frame.readUInt8(0);
      const id = frame.readUInt32BE(1);
      const end = headerBytes + frame.readUInt32BE(5);
      const isWithinLimit = end <= headerBytes + frameBytesMax;
      this.#missingBytes = isWithinLimit ? end - frame.length : 0;
      if (this.#missingBytes > 0) return;
      this.#unread = frame.subarray(end);
      const content = frame.subarray(headerBytes, end);
      if (!isWithinLimit || !this.#handleFrame(id, kind, content))
        this.#output.destroy(new Error("the other side has sent a malformed frame"));
    }
  }

  /** Call when the connection is lost. */
  handleDisconnect(error: Error): void {
    this.#failure ??= error;
    const isServer = this.#events.onChannel !== undefined;
    for (const channel of this.#channels.values()) {
      if (isServer) channel.destroy();
      else channel.handleDisconnect(error);
    }
  }

  /** Returns false on a protocol violation. */
  #handleFrame(id: number, kind: number, content: Buffer): boolean {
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

  #send(id: number, kind: number, content = emptyBuffer, onDrain = (): void => {}): void {
    const frame = Buffer.allocUnsafe(headerBytes + content.length);
    frame.writeUInt8(kind);
    frame.writeUInt32BE(id, 1);
    frame.writeUInt32BE(content.length, 5);
    content.copy(frame, headerBytes);
    if (!this.#output.writable) {
      onDrain(); // The frame is dropped.
      return;
    }
    // Under backpressure, `onDrain` waits until the frame has been flushed.
    const canWriteMore: boolean = this.#output.write(frame, () => {
      if (!canWriteMore) onDrain();
    });
    if (canWriteMore) onDrain();
  }
}
