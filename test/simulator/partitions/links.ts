import { splitHostPort } from "../../../src/base/ip.ts";
import type { SimDaemon } from "./daemon.ts";
import type { Ground } from "./ground.ts";
import type { SimHost } from "./host.ts";

/**
 * Tracks which running nodes could find each other. A node knows each IP address that has been on its disk since its
 * daemon started. Two nodes are linked if one knows the address that the other has now.
 */
export class Links {
  readonly #ground: Ground;
  readonly #known = new Map<SimDaemon, Set<string>>();

  constructor(ground: Ground) {
    this.#ground = ground;
  }

  /** Groups running hosts by the chains of links between them. */
  groups(hosts: readonly SimHost[]): SimHost[][] {
    const known = new Map(hosts.map((host) => [host, this.#learn(host)]));
    const knows = (a: SimHost, b: SimHost) => known.get(a)?.has(this.#ground.ipOf(b.name));
    let groups: SimHost[][] = [];
    for (const host of hosts) {
      const linked = groups.filter((group) =>
        group.some((one) => knows(one, host) || knows(host, one)),
      );
      groups = [...groups.filter((group) => !linked.includes(group)), [...linked.flat(), host]];
    }
    return groups;
  }

  #learn({ daemon, memberFile, assignments, manager }: SimHost): ReadonlySet<string> {
    if (daemon === undefined) return new Set();
    const known = this.#known.get(daemon) ?? new Set();
    this.#known.set(daemon, known);
    const addresses = [
      memberFile.movedFrom,
      ...memberFile.managers,
      ...[...assignments.endpoint.values()].map(({ dataPathAddress }) => dataPathAddress),
      ...(manager?.raft?.status().recordedMembers ?? []).map(({ address }) => address),
    ];
    for (const address of new Set(addresses))
      if (address) known.add(splitHostPort(address, 0).host);
    return known;
  }
}
