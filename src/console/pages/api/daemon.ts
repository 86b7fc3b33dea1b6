import { Api } from "../../../client/routes/api.ts";
import { type Query, type RequestParts, withQuery } from "../../../client/routes/caller.ts";
import { request } from "./client.ts";
import { type OnData, openSocket } from "./socket.ts";

/** The response to a GET request that may be endless, such as logs. */
type Stream = { follow(onData: OnData, signal: AbortSignal): Promise<void> };

class PageApi extends Api<Stream, never> {
  get = <T>(path: string, query?: Query) => request<T>("GET", withQuery(`/api${path}`, query));
  post = <T>(path: string, { query, body, headers }: RequestParts<never> = {}) =>
    request<T>("POST", withQuery(`/api${path}`, query), body, headers);
  delete = <T>(path: string, query?: Query) =>
    request<T>("DELETE", withQuery(`/api${path}`, query));
  stream = (_method: string, path: string, { query }: RequestParts<never> = {}): Stream => ({
    follow: (onData, signal) =>
      openSocket("/console/stream", { path: withQuery(path, query) }, onData, signal).ended,
  });
}

/**
 * The daemon's API, proxied by the `skep dashboard` server. Of the request options, it supports only the change guard's
 * answers. It streams only GETs.
 */
export const api = new PageApi();
