import type { Socket } from "node:net";
import type { ResolverSockets } from "../sockets/resolver-sockets.ts";
import type { ProcessRef, StateUpdate } from "./resolver-state.ts";

// The control socket carries newline-delimited JSON, one request at a time. The two ends may run different versions.

/** The files in the resolver's folder. */
export const resolverFiles = {
  socket: "control",
  snapshot: "state.json",
  stderr: "stderr",
} as const;

/** How often the resolver tells its supervisor that it is alive. */
export const heartbeatMs = 1_000;

export type Request =
  | { readonly type: "update"; readonly update: StateUpdate }
  | { readonly type: "identify" | "handOver" | "retire" };

export interface Replies {
  readonly identify: { readonly pid: number; readonly build: string };
  /** Why sandboxes have no sockets, by container id. */
  readonly update: { readonly failures: Readonly<Record<string, string>> };
  /** After this reply, the resolver accepts no other connection while this one is open. */
  readonly handOver: Handover;
  /** The resolver has stopped reading its sockets, and released its lock. */
  readonly retire: object;
}

/** What a resolver gives its successor. */
export interface Handover {
  readonly process: ProcessRef;
  readonly state: StateUpdate;
  /** The file descriptors in that process, by container id. */
  readonly sockets: Readonly<Record<string, ResolverSockets>>;
}

export type ResolverMessage =
  | { readonly reply: Replies[keyof Replies] }
  | { readonly level: "error" | "warn" | "info"; readonly fields: object; readonly text: string };

/** A longer message closes the connection. The limit fits about 200,000 endpoints. */
const messageLengthMax = 64 << 20;

export function sendMessage(socket: Socket, message: Request | ResolverMessage): void {
  socket.write(`${JSON.stringify(message)}\n`);
}

/** Calls `receive` for each message. A malformed one ends the connection. */
export function onMessages<T>(socket: Socket, receive: (message: T) => void): void {
  let partial = "";
  // "close" follows each error.
  socket.on("error", () => {});
  socket.setEncoding("utf8").on("data", (chunk: string) => {
    const lines = chunk.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    if (partial.length > messageLengthMax) socket.destroy();
    try {
      for (const line of lines) receive(JSON.parse(line));
    } catch {
      socket.destroy();
    }
  });
}
