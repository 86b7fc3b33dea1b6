import { isDeepStrictEqual } from "node:util";

/** One chain of an nftables table. */
export interface Chain {
  readonly name: string;
  /** For a base chain, its hook, such as "type nat hook output priority -100"; other chains are reached by jumps. */
  readonly hook?: string;
  /** Rules must not use maps: see `planTableChange`. */
  readonly rules: readonly string[];
  /** Set by `balancerChain`: the rules in structured form, so that they can be updated over netlink. */
  readonly balancer?: Balancer;
}

/** Distributes connections by round robin. The targets are "ip:port" if there is a protocol, and otherwise "ip". */
export interface Balancer {
  readonly targets: readonly string[];
  readonly protocol?: "tcp" | "udp" | "sctp";
}

/** The packets that a table sees, by the names of nftables: IPv4, IPv6, both, or the frames of bridges. */
export type TableFamily = "ip" | "ip6" | "inet" | "bridge";

/** The transaction that replaces the whole table, whether it exists or not. */
export function planNewTable(
  tableName: string,
  chains: readonly Chain[],
  family: TableFamily = "ip",
): string {
  const name = `${family} ${tableName}`;
  return [
    // Declare the table first, so that deleting it cannot fail.
    ...table(name, []),
    `delete table ${name}`,
    ...table(name, chains.map(chainWithHookAndRules)),
    "",
  ].join("\n");
}

/**
 * The transaction that changes one set of chains into another; "" if they are equal. Only chains that
 * differ are written.
 *
 * The transaction replaces the rules of an existing chain instead of replacing the chain, so that every packet
 * meets either all old rules or all new ones. With a replaced chain or a map, a packet that arrives during the
 * change may find neither the old nor the new one, and its connection is lost (decision 0024).
 */
export function planTableChange(
  tableName: string,
  before: readonly Chain[],
  after: readonly Chain[],
  family: TableFamily = "ip",
): string {
  const name = `${family} ${tableName}`;
  const old = new Map(before.map((chain) => [chain.name, chain]));
  const names = new Set(after.map((chain) => chain.name));
  const added = after.filter((chain) => !old.has(chain.name));
  const changed = after.filter((chain) => {
    const previous = old.get(chain.name);
    return previous !== undefined && !isDeepStrictEqual(previous.rules, chain.rules);
  });
  const removed = before.filter((chain) => !names.has(chain.name));
  if (added.length + changed.length + removed.length === 0) return "";
  return [
    // New chains are declared first, because rules may only refer to chains that exist.
    ...(added.length === 0 ? [] : table(name, added.map(chainDeclaration))),
    ...[...changed, ...removed].map((chain) => `flush chain ${name} ${chain.name}`),
    ...table(name, [...added, ...changed].map(chainWithRules)),
    ...removed.map((chain) => `delete chain ${name} ${chain.name}`),
    "",
  ].join("\n");
}

/**
 * Rules that distribute connections to `targets` ("ip" or "ip:port") by round robin. `match` precedes each rule.
 */
export function roundRobin(targets: readonly string[], match = ""): string[] {
  // With three targets, rule 1 takes 1/3 of the connections, rule 2 takes 1/2 of the rest, and rule 3 takes the
  // remainder.
  return targets.map((target, index) => {
    const remaining = targets.length - index;
    return `${match}${remaining === 1 ? "" : `numgen inc mod ${remaining} 0 `}dnat to ${target}`;
  });
}

/** A chain of only `roundRobin` rules. Its targets can be updated over netlink, without spawning `nft`. */
export function balancerChain(name: string, balancer: Balancer): Chain {
  const match = balancer.protocol === undefined ? "" : `meta l4proto ${balancer.protocol} `;
  return { name, rules: roundRobin(balancer.targets, match), balancer };
}

function table(name: string, chains: readonly string[][]): string[] {
  return [`table ${name} {`, ...chains.flat(), "}"];
}

function chainWithHookAndRules(chain: Chain): string[] {
  return block(chain.name, [...hookOf(chain), ...chain.rules]);
}

function chainDeclaration(chain: Chain): string[] {
  return block(chain.name, hookOf(chain));
}

function chainWithRules(chain: Chain): string[] {
  return block(chain.name, chain.rules);
}

function hookOf({ hook }: Chain): string[] {
  return hook === undefined ? [] : [`${hook}; policy accept;`];
}

function block(name: string, lines: readonly string[]): string[] {
  return [`  chain ${name} {`, ...lines.map((line) => `    ${line}`), "  }"];
}
