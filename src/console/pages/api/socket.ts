import type { SocketErrorJson } from "../../../api/wire/console.ts";
import { ApiError } from "../../../client/routes/api-error.ts";
import { type Query, withQuery } from "../../../client/routes/caller.ts";
import { connectionHint, token } from "./client.ts";

export interface ConsoleSocket {
  /** Messages sent before the socket opens are queued. */
  send(data: string | Uint8Array<ArrayBuffer>): void;
  /** Resolves when the server closes the socket normally or the signal aborts. Otherwise rejects with an ApiError. */
  readonly ended: Promise<void>;
}

export type OnData = (bytes: Uint8Array) => void;

/** Opens a WebSocket to the `skep dashboard` server. Aborting `signal` closes it. */
export function openSocket(
  path: string,
  query: Query,
  onData: OnData,
  signal: AbortSignal,
): ConsoleSocket {
  // A browser cannot set headers on a WebSocket, so the token is sent as a subprotocol.
  const socket = new WebSocket(`ws://${location.host}${withQuery(path, query)}`, ["skep", token()]);
  socket.binaryType = "arraybuffer";
  const close = (): void => socket.close();
  if (signal.aborted) close();
  signal.addEventListener("abort", close);
  const ended = new Promise<void>((resolve, reject) => {
    socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
      // Binary messages are data. A text message is an error.
      if (typeof data !== "string") return onData(new Uint8Array(data));
      const { status, message, Findings } = JSON.parse(data) as SocketErrorJson;
      reject(new ApiError(status, message, undefined, Findings));
    };
    socket.onclose = ({ code }) => {
      signal.removeEventListener("abort", close);
      const isNormalClosure = code === 1000;
      if (isNormalClosure || signal.aborted) resolve();
      else reject(new ApiError(0, `The connection was lost. ${connectionHint}`));
    };
  });
  const send: ConsoleSocket["send"] = (data) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(data);
    else if (socket.readyState === WebSocket.CONNECTING)
      socket.addEventListener("open", () => socket.send(data), { once: true });
  };
  return { send, ended };
}
