import { isIPv6 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "../../base/log.ts";
import { hostListeners, type Listener } from "../../network/ports/listeners.ts";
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
    const published = new Set(
      ports
        .filter(({ mode }) => mode === "ingress")
        .map(({ protocol, published }) => keyOf({ protocol, port: published })),
    );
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
 * Pure: the listeners that keep their port. `published` has entries such as "80/tcp". Any program keeps a port that it
 * had first. A system service also gets a port that is published already, since it may start after the daemon when the
 * host boots. An ordinary user's program does not, or any user could take over a service's clients.
 */
export function planHolders(
  listeners: readonly Listener[],
  published: ReadonlySet<string>,
  before: { readonly published: ReadonlySet<string>; readonly holders: readonly Listener[] },
): Listener[] {
  const kept = new Set(before.holders.map(socketOf));
  const wasFirst = (one: Listener) => !before.published.has(keyOf(one)) || kept.has(socketOf(one));
  // The rules translate only IPv4, so they take nothing from a program that listens on IPv6 alone.
  const holders = listeners
    .filter(({ address }) => !isIPv6(address))
    .filter((one) => published.has(keyOf(one)) && (one.uid < firstUserUid || wasFirst(one)))
    .sort((a, b) => (socketOf(a) < socketOf(b) ? -1 : 1));
  // Several sockets may share an address and port (SO_REUSEPORT).
  return [...new Map(holders.map((one) => [socketOf(one), one])).values()];
}

function keyOf({ protocol, port }: Pick<Listener, "protocol" | "port">): string {
  return `${port}/${protocol}`;
}

function socketOf(listener: Listener): string {
  return `${keyOf(listener)} ${listener.address}`;
}
