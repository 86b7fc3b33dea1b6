import type { NftExpression } from "./nft-listing.ts";
import { type Action, allOf, type FirewallRule, type Match, type Packet } from "./verdicts.ts";

/** Statements that do not affect a packet's verdict. */
const nonTerminalStatements = ["counter", "log", "comment", "mangle"];

/** Reads an nftables rule. */
export function readNftRule(expr: readonly NftExpression[]): FirewallRule {
  const matches: ((packet: Packet) => Match)[] = [];
  const match = (packet: Packet) => allOf(matches.map((matcher) => matcher(packet)));
  for (const part of expr) {
    const action = actionOf(part);
    if (action !== undefined) return { match, action };
    if ("vmap" in part) {
      // For a verdict map, only test whether it has the packet's key. "@" stands for a named map, which is not looked
      // up.
      const { key, data } = part["vmap"] as { key: NftMatch["left"]; data: { set?: unknown[][] } };
      const right = data.set?.map(([value]) => value) ?? "@";
      matches.push((packet) => matchOf({ op: "==", left: key, right }, packet));
      return { match, action: { kind: "unknown" } };
    }
    if ("match" in part) matches.push((packet) => matchOf(part["match"] as NftMatch, packet));
    else if (!nonTerminalStatements.some((name) => name in part)) matches.push(() => "unknown");
  }
  return { match, action: { kind: "go-on" } };
}

interface NftMatch {
  readonly op: string;
  readonly left: {
    readonly meta?: { readonly key: string };
    readonly ct?: { readonly key: string };
    readonly payload?: { readonly protocol?: string; readonly field?: string };
  };
  readonly right: unknown;
}

function actionOf(part: NftExpression): Action | undefined {
  if ("accept" in part) return { kind: "accept" };
  if ("drop" in part || "reject" in part) return { kind: "refuse" };
  if ("return" in part) return { kind: "return" };
  for (const kind of ["jump", "goto"] as const) {
    const target = part[kind] as { target?: string } | undefined;
    if (target !== undefined) return { kind, chain: target.target ?? "" };
  }
  // nft lists iptables extensions that it cannot translate as "xt".
  const { type, name } = (part["xt"] ?? {}) as { type?: string; name?: string };
  if (type !== "target") return undefined;
  return { kind: name === "REJECT" ? "refuse" : "unknown" };
}

function matchOf({ op, left, right }: NftMatch, packet: Packet): Match {
  const value = packetValueOf(left, packet);
  if (value === null) return "no";
  if (value === undefined) return "unknown";
  const holds = includes(right, value);
  if (holds === undefined) return "unknown";
  const isNegated = op === "!=";
  const matches = isNegated ? !holds : holds;
  return matches ? "yes" : "no";
}

/** The packet's value for the left side of a match: null if no value can match, undefined if unknown. */
function packetValueOf(left: NftMatch["left"], packet: Packet): string | number | null | undefined {
  const { meta, ct, payload } = left;
  if (payload !== undefined) {
    const { protocol = "", field } = payload;
    if (protocol === (packet.family === 6 ? "ip6" : "ip")) return undefined; // `Packet` has no addresses.
    // "th" is the transport header of any protocol.
    if (protocol !== packet.protocol && protocol !== "th") return null;
    return field === "dport" ? packet.port : undefined;
  }
  if (ct?.key === "state") return "new";
  // These packets have no translated address, so a match on the translation status does not apply.
  if (ct?.key === "status") return null;
  switch (meta?.key) {
    case "iifname":
    case "iif":
      return packet.from;
    case "oifname":
    case "oif":
      return packet.to ?? null;
    case "l4proto":
      return packet.protocol;
    case "nfproto":
      return `ipv${packet.family ?? 4}`;
    default:
      return undefined;
  }
}

/** Whether the right side of a match includes the value; undefined for forms that are not supported here. */
function includes(right: unknown, value: string | number): boolean | undefined {
  // Named sets ("@name") are not looked up.
  if (typeof right === "string" && right.startsWith("@")) return undefined;
  if (typeof right === "string" && right.endsWith("*")) {
    return String(value).startsWith(right.slice(0, -1));
  }
  if (typeof right === "string" || typeof right === "number") return right === value;
  const { set, range } = (right ?? {}) as { set?: unknown[]; range?: [number, number] };
  if (range !== undefined) return Number(value) >= range[0] && Number(value) <= range[1];
  const items = Array.isArray(right) ? right : set;
  const found = items?.map((item) => includes(item, value));
  if (found === undefined || found.includes(undefined)) return undefined;
  return found.includes(true);
}
