import { type ClientRequest, request as httpRequest, type IncomingMessage } from "node:http";
import type { Duplex, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { clientHeader } from "../../api/wire/release.ts";
import { userAgentProduct } from "../../api/wire/versions.ts";
import { errnoCode } from "../../base/errors.ts";
import { skepVersion } from "../../base/version.ts";
import { type RequestParts, withQuery } from "../routes/caller.ts";
import { clientName } from "./client-name.ts";
import { apiError } from "./response-error.ts";
import type { DaemonTarget } from "./transport.ts";
import { connectionError } from "./unreachable.ts";

/** Sends one request to one daemon, and resolves when the response begins. */
export function exchange(
  target: DaemonTarget,
  method: string,
  path: string,
  { query, body, upload, headers, signal }: RequestParts<Readable>,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const call = request(target, method, withQuery(path, query), {
      ...(body === undefined ? {} : { "Content-Type": "application/json" }),
      ...(method !== "GET" && { [clientHeader]: encodeURI(clientName()) }),
      ...headers,
    });
    if (signal?.aborted === true) call.destroy();
    signal?.addEventListener("abort", () => void call.destroy(), { once: true });
    call.on("error", (error) => reject(connectionError(target, error)));
    call.on("response", (response) => {
      // Without this, Node keeps the rest of a refused upload until the daemon closes the idle connection.
      response.on("close", () => {
        if (upload === undefined || call.writableFinished) return;
        upload.destroy();
        call.destroy();
      });
      // Replace Node's bare "aborted" message in place, since the response's reader gets the same error object.
      response.on("error", (error) => {
        if (signal?.aborted === true) error.message = "interrupted";
        else if (errnoCode(error) === "ECONNRESET")
          error.message = `the connection to the Skep daemon at ${target.host} ended before its answer was complete`;
      });
      resolve(response);
    });
    upload?.on("error", (error) => call.destroy(error));
    if (upload !== undefined) upload.pipe(call);
    else call.end(body === undefined ? undefined : JSON.stringify(body));
  });
}

/** Upgrades a POST with the body `text` to a raw two-way connection. */
export function upgrade(
  target: DaemonTarget,
  path: string,
  protocol: string,
  text: string,
  signal?: AbortSignal,
): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    const call = request(target, "POST", path, {
      Connection: "Upgrade",
      Upgrade: protocol,
      "Content-Type": "application/json",
      "Content-Length": String(Buffer.byteLength(text)),
    });
    const onAbort = (): void => void call.destroy();
    signal?.addEventListener("abort", onAbort, { once: true });
    call.on("error", (error) =>
      reject(signal?.aborted ? new Error("interrupted") : connectionError(target, error)),
    );
    call.on("upgrade", (_response, socket, head) => {
      signal?.removeEventListener("abort", onAbort);
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    call.on("response", (response) => {
      buffer(response).then((bytes) => reject(apiError(response, bytes)), reject);
    });
    call.end(text);
  });
}

function request(
  { transport }: DaemonTarget,
  method: string,
  path: string,
  headers: Record<string, string>,
): ClientRequest {
  const named = { "User-Agent": `${userAgentProduct}/${skepVersion}`, ...headers };
  return httpRequest({ ...transport.options, method, path, headers: named });
}
