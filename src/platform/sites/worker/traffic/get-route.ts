import { once } from "node:events";
import { get } from "node:http";
import { connect } from "node:http2";
import type { Socket } from "node:net";
import type { Route } from "../../../../gen/skep/Route.ts";

const redirectsMax = 3;
/** Servers log an error if the client disconnects early, so drain the body, but only this long: it may be endless. */
const bodyMs = 1_000;

interface ResponseHead {
  readonly status: number;
  readonly location: string | undefined;
}

/**
 * Sends a GET for the route with the headers that the proxy would add, and follows redirects within the route. Returns
 * the HTTP status, or 0 if there is no valid response. `dial` opens a connection to the task.
 */
export async function getRoute(
  route: Route,
  dial: () => Socket,
  signal: AbortSignal,
): Promise<number> {
  try {
    let url = new URL(`https://${route.host.replace("*", "www")}${route.path}`);
    for (let redirects = 0; ; redirects += 1) {
      const { status, location } = await getHead(route, url, dial(), signal);
      const isRedirect = status >= 300 && status < 400 && redirects < redirectsMax;
      if (!isRedirect || location === undefined || !URL.canParse(location, url.href)) return status;
      const next = new URL(location, url);
      const isWithinRoute =
        next.host === url.host && `${next.pathname}/`.startsWith(`${route.path}/`);
      if (!isWithinRoute) return status;
      url = next;
    }
  } catch {
    return 0;
  }
}

async function getHead(
  route: Route,
  url: URL,
  socket: Socket,
  signal: AbortSignal,
): Promise<ResponseHead> {
  socket.on("error", () => {});
  try {
    await once(socket, "connect", { signal });
    const prefix = route.stripsPrefix ? route.path : "";
    const path = (url.pathname.slice(prefix.length) || "/") + url.search;
    const headers = {
      accept: "*/*",
      "user-agent": "skep-update-probe",
      "x-forwarded-for": socket.localAddress,
      "x-real-ip": socket.localAddress,
      "x-forwarded-host": url.host,
      "x-forwarded-proto": "https",
      "x-forwarded-port": "443",
      ...(prefix && { "x-forwarded-prefix": prefix }),
    };
    const createConnection = () => socket;
    // HAProxy accepts more than Node does by default, such as lines that end without a carriage return.
    const lenient = { insecureHTTPParser: true, maxHeaderSize: 2 ** 18 };
    return await new Promise<ResponseHead>((resolve, reject) => {
      if (!route.isHttp2) {
        get(
          { path, headers: { ...headers, host: url.host }, createConnection, signal, ...lenient },
          (response) => {
            response.on("error", reject).resume();
            resolve({ status: response.statusCode ?? 0, location: response.headers.location });
          },
        )
          .on("error", reject)
          .on("close", reject);
        return;
      }
      const session = connect(`http://${url.host}`, { createConnection }).on("error", reject);
      session
        .request({ ...headers, ":path": path }, { signal })
        .on("response", (head) =>
          resolve({ status: head[":status"] ?? 0, location: head.location }),
        )
        .on("error", reject)
        .on("close", reject)
        .resume();
    });
  } finally {
    AbortSignal.timeout(bodyMs).addEventListener("abort", () => socket.destroy());
  }
}
