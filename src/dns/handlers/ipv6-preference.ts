import type { Clock } from "../../base/clock.ts";
import { addressesIn, hasAnswers, type Query, recordTypes, withType } from "../wire.ts";

/** An address for documentation (RFC 5737), to which only a default route leads. */
const outsideAddress = "203.0.113.1";
/** How long the host's IPv4 default route is trusted. That spares the usual host all further checks. */
const defaultRouteMs = 1_000;
/** An answer with more IPv4 addresses is left alone. */
const addressesMax = 32;

export interface Ipv6PreferenceDeps {
  /** See `routeSource`. */
  readonly sourceOf: (ip: string, namespacePath?: string) => Promise<string | undefined>;
  readonly clock: Pick<Clock, "monotonic">;
}

/** A forwarded query of a sandbox, and its response. */
export interface Forwarded {
  readonly namespacePath: string;
  readonly query: Query;
  readonly response: Buffer;
  /** Asks the same servers another question. */
  readonly ask: (query: Query) => Promise<Buffer | undefined>;
}

/**
 * Finds the IPv4 addresses that would keep a container on a host without IPv4 from an address that works. Resolver
 * libraries sort a unique local IPv6 address behind them, because a container always has an IPv4 route (decision 0027).
 */
export class Ipv6Preference {
  readonly #deps: Ipv6PreferenceDeps;
  #defaultRoute: { readonly exists: Promise<boolean>; readonly untilMs: number } | undefined;

  constructor(deps: Ipv6PreferenceDeps) {
    this.#deps = deps;
  }

  /** Whether the container must get an empty answer instead of this response. False if that cannot be found out. */
  withholds(forwarded: Forwarded): Promise<boolean> {
    return this.#withholds(forwarded).catch(() => false);
  }

  async #withholds({ namespacePath, query, response, ask }: Forwarded): Promise<boolean> {
    const { sourceOf } = this.#deps;
    // A client that validates DNSSEC would take the empty answer for a forgery.
    const validates = query.edns?.doFlag === true || query.flags.cd === 1;
    if (query.type !== recordTypes.a || validates || !hasAnswers(response)) return false;
    if (await this.#hasDefaultRoute()) return false;
    const ipv4 = addressesIn(response, recordTypes.a);
    if (ipv4.length === 0 || ipv4.length > addressesMax) return false;
    for (const ip of ipv4) {
      if ((await sourceOf(ip)) !== undefined) return false;
      // The host has no route to the container's address on a VPN or an overlay network, which need none of its routes.
      const source = await sourceOf(ip, namespacePath);
      if (source === undefined || (await sourceOf(source)) === undefined) return false;
    }
    const other = await ask(withType(query, recordTypes.aaaa));
    const ipv6 = other === undefined ? [] : addressesIn(other, recordTypes.aaaa);
    const [first] = ipv6;
    if (first === undefined || !ipv6.every(isUniqueLocal)) return false;
    const sources = await Promise.all([sourceOf(first), sourceOf(first, namespacePath)]);
    return !sources.includes(undefined);
  }

  #hasDefaultRoute(): Promise<boolean> {
    const nowMs = this.#deps.clock.monotonic();
    if (this.#defaultRoute === undefined || nowMs >= this.#defaultRoute.untilMs) {
      const exists = this.#deps.sourceOf(outsideAddress).then((source) => source !== undefined);
      this.#defaultRoute = { exists, untilMs: nowMs + defaultRouteMs };
    }
    return this.#defaultRoute.exists;
  }
}

/** In fc00::/7 (RFC 4193). */
function isUniqueLocal(ip: string): boolean {
  return /^f[cd][0-9a-f]{2}:/i.test(ip);
}
