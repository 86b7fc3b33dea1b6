import { Duplex, type Readable, type Writable } from "node:stream";

/** Joins two streams into one. Node documents this form of `Duplex.from`, but its type declarations lack it. */
export function duplexOf(readable: Readable, writable: Writable): Duplex {
  return Duplex.from({ readable, writable } as never);
}
