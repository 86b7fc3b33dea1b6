import { once } from "node:events";
import { type ClientRequest, request as httpRequest, type IncomingMessage } from "node:http";
import { type Agent, request as httpsRequest, type RequestOptions } from "node:https";
import { isIP, type LookupFunction, type Socket } from "node:net";
import { unescape as percentDecode } from "node:querystring";
import { connect, type SecureContext } from "node:tls";
import { dialOptions, routable } from "../../../base/dial-options.ts";
import { bareHost, portOf } from "./addresses.ts";
import { chooseProxy, type Proxies } from "./choose-proxy.ts";

const tunnelTimeoutMs = 30_000;

/** How a registry is reached, and with it the token server and the servers that it redirects to. */
export interface Route {
  readonly proxies: Proxies | undefined;
  readonly tls: { readonly secureContext: SecureContext; readonly rejectUnauthorized: boolean };
  /** Holds the direct HTTPS connections, which must not be shared with a route that trusts other certificates. */
  readonly agent: Agent;
  /** The addresses to use for a host name instead of resolving it. */
  readonly pinned: ReadonlyMap<string, readonly string[]>;
}

/** Opens a request: directly, by way of a proxy, or for HTTPS through a proxy's tunnel. */
export async function openRequest(
  url: URL,
  options: RequestOptions,
  route: Route,
): Promise<ClientRequest> {
  const proxy = chooseProxy(url, route.proxies);
  if (proxy === undefined) {
    const addresses = route.pinned.get(url.hostname);
    const pinned = addresses === undefined ? {} : { lookup: routable(answering(addresses)) };
    const direct = { ...options, ...dialOptions, ...pinned };
    return url.protocol === "https:"
      ? httpsRequest(url, { ...direct, agent: route.agent })
      : httpRequest(url, direct);
  }
  const headers = { ...options.headers, host: url.host };
  if (url.protocol === "http:")
    return askProxy(proxy, { ...options, headers, path: url.href }, route);
  const socket = await openTunnel(proxy, `${url.hostname}:${portOf(url)}`, options.signal, route);
  const createConnection = () =>
    connect({ ...route.tls, socket, host: bareHost(url.host), servername: serverName(url) });
  return httpsRequest(url, { ...options, headers, createConnection });
}

async function openTunnel(
  proxy: URL,
  target: string,
  signal: AbortSignal | undefined,
  route: Route,
): Promise<Socket> {
  const options = {
    method: "CONNECT",
    path: target,
    headers: { host: target },
    timeout: tunnelTimeoutMs,
    signal,
  };
  const request = askProxy(proxy, options, route);
  request.on("timeout", () => request.destroy(new Error(`no answer within ${tunnelTimeoutMs} ms`)));
  const [response, socket] = (await once(request.end(), "connect")) as [IncomingMessage, Socket];
  if (response.statusCode === 200) return socket.setTimeout(0);
  socket.destroy();
  throw new Error(`the proxy answered ${response.statusCode} ${response.statusMessage}`);
}

function askProxy(proxy: URL, options: RequestOptions, { tls }: Route): ClientRequest {
  const login = Buffer.from(percentDecode(`${proxy.username}:${proxy.password}`)).toString(
    "base64",
  );
  const authorization = proxy.username === "" ? {} : { "proxy-authorization": `Basic ${login}` };
  const common = {
    ...options,
    ...dialOptions,
    agent: false,
    headers: { ...options.headers, ...authorization },
  };
  if (proxy.protocol === "http:") return httpRequest(proxy.origin, common);
  // The proxy's certificate is verified even on the way to an insecure registry.
  const verified = { ...tls, rejectUnauthorized: true, servername: serverName(proxy) };
  return httpsRequest(proxy.origin, { ...common, ...verified });
}

// RFC 6066 allows no IP address as the server name.
function serverName(url: URL): string {
  return isIP(bareHost(url.host)) === 0 ? url.hostname : "";
}

function answering(addresses: readonly string[]): LookupFunction {
  const all = addresses.map((address) => ({ address, family: isIP(address) }));
  return (_name, options, callback) => {
    // The request listens for errors of its socket only from the next tick on.
    setImmediate(() => callback(null, options.all ? all : (all[0]?.address ?? ""), all[0]?.family));
  };
}
