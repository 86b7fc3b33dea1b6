import type { NodeJson } from "../../../src/api/wire/node.ts";
import { until } from "../until.ts";
import { httpGet, nodesOf } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";

const waitMs = 90_000;

/** Gives test hosts other IPv4 addresses, as a DHCP server would. */
export class MovingHosts {
  readonly #daemons: readonly TestDaemon[];
  readonly #ips = new Map<TestDaemon, string>();
  #lastNumber = 100;

  constructor(daemons: readonly TestDaemon[]) {
    this.#daemons = daemons;
  }

  ipOf(daemon: TestDaemon): string {
    return this.#ips.get(daemon) ?? daemon.host.ip;
  }

  /** An address in the hosts' subnet that none of them has had. */
  unusedIp(): string {
    this.#lastNumber += 1;
    return (this.#daemons[0]?.host.ip ?? "").replace(/\d+$/, String(this.#lastNumber));
  }

  async move(daemon: TestDaemon, ip = this.unusedIp()): Promise<void> {
    await daemon.host.exec(["sh", "-ec", `ip -4 addr flush eth0; ip addr add ${ip}/24 dev eth0`]);
    this.#ips.set(daemon, ip);
    // A host announces a new lease by gratuitous ARP.
    for (const { host } of this.#daemons) await host.exec(["ip", "neigh", "flush", "dev", "eth0"]);
  }

  /** Gives the host a further address, at which its node is expected from now on. */
  async add(daemon: TestDaemon, ip: string): Promise<void> {
    await daemon.host.exec(["ip", "address", "add", `${ip}/24`, "dev", "eth0"]);
    this.#ips.set(daemon, ip);
  }

  /** Kills the daemons, gives the hosts in `moves` their new addresses, and starts the daemons again. */
  async restartWith(
    daemons: readonly TestDaemon[],
    moves: readonly (readonly [TestDaemon, string?])[],
  ): Promise<void> {
    await Promise.all(daemons.map((daemon) => daemon.stop("SIGKILL")));
    for (const [daemon, ip] of moves) await this.move(daemon, ip);
    await Promise.all(daemons.map((daemon) => daemon.start()));
  }

  /** Waits until the first daemon lists all of these as ready, and the managers as reachable, at their addresses. */
  async untilFollowed([first, ...others]: readonly [TestDaemon, ...TestDaemon[]]): Promise<void> {
    const hasFollowed = (daemon: TestDaemon, { Description, Status, ManagerStatus }: NodeJson) =>
      daemon.host.name.endsWith(`-${Description.Hostname}`) &&
      Status.State === "ready" &&
      Status.Addr === this.ipOf(daemon) &&
      (!ManagerStatus ||
        (ManagerStatus.Reachability === "reachable" &&
          ManagerStatus.Addr === `${this.ipOf(daemon)}:2377`));
    let nodes: NodeJson[] = [];
    await until("all nodes at their addresses", waitMs, async () => {
      nodes = await nodesOf(first).catch(() => []);
      return [first, ...others].every((daemon) => nodes.some((node) => hasFollowed(daemon, node)));
    }).catch((error: unknown) => {
      const states = nodes.map(({ Status, ManagerStatus }) => [Status, ManagerStatus]);
      throw new Error(`${String(error)}: ${JSON.stringify(states)}`);
    });
  }

  /** Waits until port 8080 of the host has given `count` different responses. */
  async untilMeshReaches(count: number, daemon: TestDaemon): Promise<void> {
    const seen = new Set<string>();
    await until("the tasks of all nodes", waitMs, async () => {
      await httpGet(daemon.host, `http://${this.ipOf(daemon)}:8080/`).then(
        (name) => seen.add(name),
        () => {},
      );
      return seen.size === count;
    });
  }
}
