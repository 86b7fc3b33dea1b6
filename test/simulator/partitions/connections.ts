import { ClusterError } from "../../../src/base/errors.ts";
import { type HostWatch, type HostWatches, hostStateOf } from "../../../src/rpc/host-watch.ts";
import { silenceMsMax } from "../../../src/rpc/limits.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";
import type { Ground } from "./ground.ts";

/** A TCP connection between two daemons. It outlasts a short cut, and a frozen daemon's kernel keeps it open. */
export class Connection {
  readonly client: SimProcess;
  readonly server: SimProcess;
  /** Are called when it breaks. */
  readonly onBreak = new Set<(error: ClusterError) => void>();
  state: "open" | "closed" | "timed out" = "open";
  heardMs: number;
  readonly #timeline: Timeline;
  readonly #passes: () => boolean;
  readonly #unsent: (readonly [SimProcess, () => void])[] = [];

  constructor(client: SimProcess, server: SimProcess, passes: () => boolean, timeline: Timeline) {
    this.client = client;
    this.server = server;
    this.#passes = passes;
    this.#timeline = timeline;
    this.heardMs = timeline.nowMs;
  }

  send(to: SimProcess, arrive: () => void): void {
    this.#unsent.push([to, arrive]);
    this.check();
  }

  check(): void {
    if (this.state !== "open") return;
    const { nowMs } = this.#timeline;
    if (this.#passes()) {
      this.heardMs = nowMs;
      for (const [to, arrive] of this.#unsent.splice(0))
        this.#timeline.plan(1, to, "message", arrive);
      if (!this.client.isAlive || !this.server.isAlive) this.end("closed");
    } else if (nowMs - this.heardMs >= silenceMsMax) this.end("timed out");
  }

  end(state: "closed" | "timed out"): void {
    this.state = state;
    for (const listener of this.onBreak) listener(new ClusterError("UNAVAILABLE", state));
  }
}

/** All connections between nodes and managers, and what the managers' kernels know of them. */
export class Connections {
  readonly #all: Connection[] = [];
  #open: Connection[] = [];
  readonly #ground: Ground;
  readonly #timeline: Timeline;

  constructor(ground: Ground, timeline: Timeline) {
    this.#ground = ground;
    this.#timeline = timeline;
  }

  /** `leadsToServer` says whether the client's packets get to the server's host. */
  open(client: SimProcess, server: SimProcess, leadsToServer: () => boolean): Connection {
    const sourceIp = this.#ground.ipOf(client.name);
    const passes = () => this.#ground.holders.get(sourceIp) === client.name && leadsToServer();
    const connection = new Connection(client, server, passes, this.#timeline);
    this.#all.push(connection);
    this.#open.push(connection);
    return connection;
  }

  /** The "host:port" that the server sees. */
  addressOf(connection: Connection): string {
    const { client, server } = connection;
    const ip = client.name === server.name ? "127.0.0.1" : this.#ground.ipOf(client.name);
    return `${ip}:${this.#all.indexOf(connection) + 1}`;
  }

  /** Ends the connections of a process, as if the other sides had forgotten them. */
  reset(process: SimProcess): void {
    for (const one of this.#open)
      if (one.state === "open" && [one.client, one.server].includes(process)) one.end("closed");
  }

  check(): void {
    this.#open = this.#open.filter(({ state }) => state === "open");
    for (const connection of this.#open) connection.check();
  }

  watchesOf(manager: string): HostWatches {
    const timeline = this.#timeline;
    const watch = (state: HostWatch["state"]) => ({ state, probeOften() {}, stop() {} });
    return {
      accepted: (address) => {
        const connection = this.#all[Number(address.split(":")[1]) - 1];
        if (connection?.state !== "open") return undefined;
        return watch(() => {
          const quietMs = connection.state === "closed" ? 0 : timeline.nowMs - connection.heardMs;
          return hostStateOf({ quietMs, unanswered: Math.floor(quietMs / 1_000) });
        });
      },
      connect: (address) => {
        const dueMs = timeline.nowMs + 500;
        let hasAnswered = false;
        const state: HostWatch["state"] = () => {
          const holder = this.#ground.holderOf(address);
          hasAnswered ||= holder !== undefined && this.#ground.passes("control", manager, holder);
          const unanswered = timeline.nowMs >= dueMs ? "silent" : "late";
          return { kind: hasAnswered ? "answering" : unanswered, safeForMs: 0 };
        };
        return watch(state);
      },
    };
  }
}
