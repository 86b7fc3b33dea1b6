import type { Clock } from "../../base/clock.ts";
import { type Random, randomInteger } from "../../base/random.ts";
import type { OpenChannel, Transport } from "../sockets/upstream-channel.ts";
import { asResponseTo, type Query, withId, writeForwardQuery } from "../wire.ts";
import { forwardSettings, type Upstreams } from "./forward-settings.ts";
import { HealthChecks } from "./health-checks.ts";
import { Lookup } from "./lookup.ts";

/** Further queries are dropped, and their clients send them again. Each takes a socket for each server. */
const lookupsMax = 4_096;

interface ForwarderDeps {
  readonly open: OpenChannel;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Forwards queries to upstream servers from one network namespace. It caches nothing. To resist spoofing, each query
 * uses a new socket with a random port and a random id, and the response must match the server's address and port, the
 * id and the question.
 */
export class Forwarder {
  readonly #deps: ForwarderDeps & { readonly health: HealthChecks };
  /** Equal queries share a lookup. That serves a client that asks again from a new socket, and ends forwarding loops. */
  readonly #lookups = new Map<string, Promise<Buffer | undefined>>();

  constructor({ open, clock, random }: ForwarderDeps) {
    this.#deps = { open, clock, random, health: new HealthChecks(open, clock) };
  }

  get isFull(): boolean {
    return this.#lookups.size >= lookupsMax;
  }

  /** Resolves with the response, or with undefined if no server has responded. The caller checks `isFull` first. */
  async forward(
    query: Query,
    transport: Transport,
    upstreams: Upstreams,
  ): Promise<Buffer | undefined> {
    const { random } = this.#deps;
    const request = writeForwardQuery(query);
    const key = `${transport} ${upstreams.servers} ${upstreams.options} ${request.toString("latin1")}`;
    let pending = this.#lookups.get(key);
    if (pending === undefined) {
      const id = randomInteger(random, 0, 0xffff);
      const settings = forwardSettings(upstreams, random);
      const packet = withId(request, id);
      const lookup = new Lookup(
        { settings, packet, id, question: query.question, transport },
        this.#deps,
      );
      pending = lookup.run().finally(() => this.#lookups.delete(key));
      this.#lookups.set(key, pending);
    }
    const response = await pending;
    return response && asResponseTo(query, response);
  }

  /** Ends the health checks, whose sockets would keep the network namespace alive. */
  close(): void {
    this.#deps.health.close();
  }
}
