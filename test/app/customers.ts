import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { must } from "../../src/base/assert.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { until } from "../support/until.ts";

/** What a customer at one address of the shop has seen. Rows are numbered in the order in which they are sent. */
export type CustomerEvent = { readonly address: string } & (
  | { readonly kind: "sent" | "acknowledged" | "heard"; readonly row: number }
  | { readonly kind: "failed"; readonly row: number; readonly reason: string }
  | { readonly kind: "closed"; readonly code: number }
);

/** A point in the customers' history. */
export type Moment = number;

/** Customers who write numbered rows all the time, at most ten a second at each address, and hold websockets. */
export class Customers {
  readonly #events: CustomerEvent[] = [];
  readonly #addresses: readonly string[];
  readonly #process: ChildProcess;

  /** Starts them on a host. They end with `stop`, or with this process. */
  constructor(host: TestHost, addresses: readonly string[]) {
    const main = fileURLToPath(new URL("./customers-main.js", import.meta.url));
    this.#addresses = addresses;
    this.#process = host.spawn(process.execPath, [main, ...addresses], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    createInterface(must(this.#process.stdout, "the customers' output")).on("line", (line) => {
      this.#events.push(JSON.parse(line) as CustomerEvent);
    });
  }

  now(): Moment {
    return this.#events.length;
  }

  /** The rows with an event of this kind between two moments, at any address or at one. */
  rows(
    kind: "sent" | "acknowledged" | "heard",
    { from = 0, to = this.now(), at }: { from?: Moment; to?: Moment; at?: string } = {},
  ): number[] {
    return this.#events
      .slice(from, to)
      .filter(({ address }) => at === undefined || address === at)
      .flatMap((event) => (event.kind === kind ? [event.row] : []));
  }

  /** The orders that were not acknowledged, each as "ADDRESS: REASON". */
  failures(from: Moment = 0): string[] {
    return this.#events
      .slice(from)
      .flatMap((event) => (event.kind === "failed" ? [`${event.address}: ${event.reason}`] : []));
  }

  /** The codes with which open websockets were closed. 1000 is the server's farewell, and 1006 a broken connection. */
  closeCodes(from: Moment = 0): number[] {
    return this.#events
      .slice(from)
      .flatMap((event) => (event.kind === "closed" ? [event.code] : []));
  }

  /** Waits until at each address a new order has been acknowledged, and the websocket has told of a new one. */
  async served(addresses = this.#addresses, timeoutMs = 120_000): Promise<void> {
    const from = this.now();
    const lacking = (): string[] => {
      const fresh = new Set(this.rows("sent", { from }));
      return addresses.flatMap((at) =>
        (["acknowledged", "heard"] as const)
          .filter((kind) => !this.rows(kind, { from, at }).some((row) => fresh.has(row)))
          .map((kind) => `nothing ${kind} at ${at}`),
      );
    };
    await until("the shop", timeoutMs, () => lacking().length === 0, 100).catch(() => {
      const reasons = [...lacking(), ...new Set(this.failures(from))];
      throw new Error(`the shop does not serve within ${timeoutMs} ms: ${reasons.join("; ")}`);
    });
  }

  stop(): void {
    this.#process.kill("SIGKILL");
  }
}
