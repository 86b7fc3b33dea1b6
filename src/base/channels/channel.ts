import { Duplex } from "node:stream";

/** The kinds of frames. A reader skips those that it does not know. */
export const frameKinds = {
  open: 1,
  data: 2,
  /** The sender writes no more. */
  end: 3,
  /** The sender neither writes nor reads any more. */
  close: 4,
  /** The sender has read `creditBytes` more. */
  credit: 5,
  /** A message that belongs to no channel. */
  note: 6,
} as const;

/** A larger frame ends the connection. */
export const frameBytesMax = 64 * 1024;
/** So much may be sent ahead of the reader, as in OpenSSH. More ends the connection. */
const windowBytes = 2 * 1024 * 1024;
const creditBytes = windowBytes / 8;

/** Sends a frame of this channel, and calls `onRoom` when the connection takes more. */
type Send = (kind: number, content?: Buffer, onRoom?: () => void) => void;

/** One two-way stream of a Multiplexer. */
export class Channel extends Duplex {
  readonly #send: Send;
  #allowedBytes = windowBytes;
  #unconfirmedBytes = 0;
  #blockedWrite: (() => void) | undefined;
  #hasPeerEnded = false;
  #hasPeerClosed = false;

  constructor(send: Send) {
    super();
    this.#send = send;
    this.on("error", () => {}); // The connection may break between two owners of the channel.
  }

  /** Takes a frame of the peer. Returns false if it breaks the protocol. */
  receive(kind: number, content: Buffer): boolean {
    if (kind === frameKinds.data) {
      this.#unconfirmedBytes += content.length;
      if (this.#hasPeerEnded || this.#unconfirmedBytes > windowBytes) return false;
      this.push(content);
    } else if (kind === frameKinds.credit) {
      this.#allowedBytes += creditBytes;
      this.#blockedWrite?.();
    } else if (kind === frameKinds.end) this.#endReading();
    else if (kind === frameKinds.close) this.#closeAfterReading();
    return true;
  }

  /** The connection has ended. What the peer has sent to its end can still be read. */
  cut(error: Error): void {
    if (this.#hasPeerEnded) this.#closeAfterReading();
    else this.destroy(error);
  }

  override _read(): void {
    const count = Math.floor(this.#unconfirmedBytes / creditBytes);
    this.#unconfirmedBytes -= count * creditBytes;
    for (let sent = 0; sent < count; sent += 1) this.#send(frameKinds.credit);
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    let rest = chunk;
    const next = (): void => {
      this.#blockedWrite = undefined;
      const part = rest.subarray(0, Math.min(this.#allowedBytes, frameBytesMax));
      if (rest.length === 0 || this.#hasPeerClosed || this.destroyed) done();
      else if (part.length === 0) this.#blockedWrite = next;
      else {
        rest = rest.subarray(part.length);
        this.#allowedBytes -= part.length;
        this.#send(frameKinds.data, part, next);
      }
    };
    next();
  }

  override _final(done: () => void): void {
    this.#send(frameKinds.end);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const isOver = this.#hasPeerClosed || (this.#hasPeerEnded && this.writableFinished);
    if (!isOver) this.#send(frameKinds.close);
    this.#blockedWrite?.();
    done(error);
  }

  #endReading(): void {
    this.#hasPeerEnded = true;
    this.push(null);
    this.read(0); // Like a socket, an empty channel ends without a reader.
  }

  #closeAfterReading(): void {
    if (this.#hasPeerClosed) return;
    this.#hasPeerClosed = true;
    this.#endReading();
    this.#blockedWrite?.();
    if (this.readableEnded) this.destroy();
    else this.once("end", () => this.destroy());
  }
}
