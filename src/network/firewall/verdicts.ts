/** The first packet of a new connection. */
export interface Packet {
  /** IPv4 if absent. */
  readonly family?: 6;
  readonly protocol: "tcp" | "udp";
  /** Destination port. */
  readonly port: number;
  /** The link on which it arrives. */
  readonly from: string;
  /** The link on which it is forwarded; undefined if it is for this host. */
  readonly to?: string;
  /** Set for the port on which a worker serves images. */
  readonly carriesImages?: true;
  /** Set for the ports on which the proxy serves routes. */
  readonly carriesSites?: true;
}

/**
 * Whether a condition holds for a packet; "unknown" if it depends on a property that `Packet` lacks, such as the
 * sender.
 */
export type Match = "yes" | "no" | "unknown";

/** The effect of a rule on a packet that matches. */
export type Action =
  | { readonly kind: "accept" | "refuse" | "return" | "go-on" | "unknown" }
  | { readonly kind: "jump" | "goto"; readonly chain: string };

export interface FirewallRule {
  readonly match: (packet: Packet) => Match;
  readonly action: Action;
}

/** Chains of one table, by name. */
export type Chains = ReadonlyMap<string, readonly FirewallRule[]>;

type Outcome = "accept" | "refuse" | "return";

/** Maximum depth of jumps, more than the kernel allows. */
const depthMax = 32;

/**
 * Whether the chain refuses the packet whatever its unknown properties are. `policy` applies at the end of the
 * chain.
 */
export function alwaysRefuses(
  chains: Chains,
  name: string,
  policy: "accept" | "refuse",
  packet: Packet,
): boolean {
  const outcomes = outcomesOf(chains, name, packet, 0);
  return !outcomes.has("accept") && (policy === "refuse" || !outcomes.has("return"));
}

/** "yes" if all conditions hold, "no" if any does not, else "unknown". */
export function allOf(matches: readonly Match[]): Match {
  if (matches.includes("no")) return "no";
  return matches.includes("unknown") ? "unknown" : "yes";
}

// All possible outcomes for the packet in the chain.
function outcomesOf(
  chains: Chains,
  name: string,
  packet: Packet,
  depth: number,
): ReadonlySet<Outcome> {
  const outcomes = new Set<Outcome>();
  for (const { match, action } of chains.get(name) ?? []) {
    const matched = match(packet);
    if (matched === "no" || action.kind === "go-on") continue;
    const result = outcomesOfAction(chains, action, packet, depth);
    for (const outcome of result.outcomes) outcomes.add(outcome);
    if (matched === "yes" && !result.mayContinue) return outcomes;
  }
  return outcomes.add("return");
}

function outcomesOfAction(
  chains: Chains,
  action: Action,
  packet: Packet,
  depth: number,
): { outcomes: readonly Outcome[]; mayContinue: boolean } {
  switch (action.kind) {
    case "accept":
    case "refuse":
    case "return":
      return { outcomes: [action.kind], mayContinue: false };
    case "go-on":
      return { outcomes: [], mayContinue: true };
    case "unknown":
      // Assume that the packet may pass, so that only certain refusals are reported.
      return { outcomes: ["accept"], mayContinue: true };
    case "jump":
    case "goto": {
      if (depth >= depthMax) return { outcomes: ["accept"], mayContinue: true };
      const inner = outcomesOf(chains, action.chain, packet, depth + 1);
      if (action.kind === "goto") return { outcomes: [...inner], mayContinue: false };
      return {
        outcomes: [...inner].filter((outcome) => outcome !== "return"),
        mayContinue: inner.has("return"),
      };
    }
  }
}
