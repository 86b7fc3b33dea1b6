import { type ClientRequest, request as httpRequest } from "node:http";
import { type Agent, request as httpsRequest, type RequestOptions } from "node:https";
import { isIP, type LookupFunction } from "node:net";
import type { SecureContext } from "node:tls";
import { dialOptions, routable } from "../../../base/dial-options.ts";
import { openByProxy } from "../../../base/http/by-proxy.ts";
import { chooseProxy, type Proxies } from "../../../base/http/choose-proxy.ts";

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
  return await openByProxy(url, options, proxy, { server: route.tls, proxy: route.tls });
}

function answering(addresses: readonly string[]): LookupFunction {
  const all = addresses.map((address) => ({ address, family: isIP(address) }));
  return (_name, options, callback) => {
    // The request listens for errors of its socket only from the next tick on.
    setImmediate(() => callback(null, options.all ? all : (all[0]?.address ?? ""), all[0]?.family));
  };
}
