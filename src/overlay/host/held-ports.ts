import { isIPv6 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../base/log.ts";
import { hostListeners, type Listener, useOf } from "../../network/ports/listeners.ts";
import { hostAddresses } from "../../network/ports/own-addresses.ts";
import { canServe } from "../../syntax/port-addresses/port-address.ts";
import { PortUses, parsePortName, portName } from "../../syntax/port-addresses/port-uses.ts";
import type { PublishedPort } from "../state/published-ports.ts";

/** Lower user ids belong to root and to the accounts of system services (login.defs(5)). */
const firstUserUid = 1000;

/** Finds the ports of the routing mesh that programs of the host use. These programs keep them. */
export class HeldPorts {
  readonly #log: Logger;
  #published: ReadonlySet<string> = new Set();
  #holders: readonly Listener[] = [];

  constructor(log: Logger) {
    this.#log = log;
  }

  /** The result of the last review. It is the same object until it changes. */
  get holders(): readonly Listener[] {
    return this.#holders;
  }

  /** Looks at the host's listeners if the published ports have changed, or if `verify` is set. */
  async review(ports: readonly PublishedPort[], verify: boolean): Promise<void> {
    const published = servedPorts(ports.filter(({ mode }) => mode === "ingress").map(portName));
    if (!verify && isDeepStrictEqual(published, this.#published)) return;
    const before = { published: this.#published, holders: this.#holders };
    const find = async (withPrograms: boolean) =>
      published.size === 0 ? [] : planHolders(await hostListeners(withPrograms), published, before);
    if (!isDeepStrictEqual((await find(false)).map(socketOf), this.#holders.map(socketOf))) {
      this.#holders = await find(true);
      for (const holder of this.#holders) {
        this.#log.warn(
          { ...holder },
          "a program of this host keeps a port that a service publishes",
        );
      }
    }
    this.#published = published;
  }
}

/**
 * Pure: the listeners that keep their port. `published` has names from `portName`. Any program keeps a port that it
 * had first. A system service also gets a port that is published already, since it may start after the daemon when the
 * host boots. An ordinary user's program does not, or any user could take over a service's clients.
 */
export function planHolders(
  listeners: readonly Listener[],
  published: ReadonlySet<string>,
  before: { readonly published: ReadonlySet<string>; readonly holders: readonly Listener[] },
): Listener[] {
  const kept = new Set(before.holders.map(socketOf));
  const now = new PortUses([...published].map(parsePortName));
  const earlier = new PortUses([...before.published].map(parsePortName));
  const wasFirst = (one: Listener) => !earlier.has(useOf(one)) || kept.has(socketOf(one));
  // The rules translate only IPv4, so they take nothing from a program that listens on IPv6 alone.
  const holders = listeners
    .filter(({ address }) => !isIPv6(address))
    .filter((one) => now.has(useOf(one)) && (one.uid < firstUserUid || wasFirst(one)))
    .sort((a, b) => (socketOf(a) < socketOf(b) ? -1 : 1));
  // Several sockets may share an address and port (SO_REUSEPORT).
  return [...new Map(holders.map((one) => [socketOf(one), one])).values()];
}

/** Of these names from `portName`, those of the ports for which this host has an address. */
export function servedPorts(names: readonly string[]): Set<string> {
  let own: readonly string[] | undefined;
  return new Set(
    names.filter((name) => {
      const { hostIp } = parsePortName(name);
      if (hostIp === undefined) return true;
      own ??= hostAddresses();
      return canServe(own, hostIp);
    }),
  );
}

function socketOf({ protocol, port, address }: Listener): string {
  return `${port}/${protocol} ${address}`;
}
