/** Prefix of Skep's chains in the tables of other firewalls. */
const skepChainPrefix = "SKEP-";
/** Chains of ufw and firewalld that refuse every packet they do not accept, so that nothing after them is reached. */
const finalChains =
  /^(ufw6?-(after-logging|reject)-forward|filter_FORWARD_(ZONES|IN_ZONES|POLICIES))$/;

/** A rule that Skep adds to another firewall, matching on input and output link. Link names may end in "*". */
export interface Exception {
  readonly from?: string;
  readonly to?: string;
  /** "return" leaves the decision to the other firewall's remaining rules. */
  readonly verdict: "accept" | "return";
}

/** The relevant parts of another firewall's rule. */
export interface ForeignRule {
  /** The chain to which the rule sends all packets. */
  readonly jump?: string | undefined;
  /** Whether the rule refuses all packets that reach it. */
  readonly refusesAll: boolean;
}

/** The position of the jump to our chain. */
export interface JumpPosition<Rule> {
  /** Whether the jump is at this position already. */
  readonly isInPlace: boolean;
  /** The rule after the jump; undefined at the end of the chain. */
  readonly next: Rule | undefined;
}

/** Name of a daemon's chain in the tables of other firewalls. `linkPrefix` is the prefix of the daemon's links. */
export function exceptionChain(linkPrefix: string): string {
  return `${skepChainPrefix}${linkPrefix}`;
}

/**
 * Exceptions for all traffic of `links`, except to the bridges of other container engines, whose own rules decide
 * about it.
 */
export function planExceptions(
  links: readonly string[],
  otherEngines: readonly string[],
): readonly Exception[] {
  return [
    ...otherEngines.flatMap((to) =>
      links.map((from): Exception => ({ from, to, verdict: "return" })),
    ),
    ...links.map((from): Exception => ({ from, verdict: "accept" })),
    ...links.map((to): Exception => ({ to, verdict: "accept" })),
  ];
}

/**
 * The position for the jump to `ownChain` in a chain that refuses by default; undefined if it accepts by default.
 * The jump comes after all rules for particular traffic, so that it overrules only the default.
 */
export function findJumpPosition<Rule extends ForeignRule>(
  rules: readonly Rule[],
  policy: "accept" | "drop",
  ownChain: string,
): JumpPosition<Rule> | undefined {
  const foreignRules = rules.filter(isForeign);
  const defaultRuleIndex = foreignRules.findIndex(
    ({ jump, refusesAll }) => refusesAll || (jump !== undefined && finalChains.test(jump)),
  );
  if (defaultRuleIndex === -1 && policy === "accept") return undefined;
  const position = defaultRuleIndex === -1 ? foreignRules.length : defaultRuleIndex;
  const [jumpRule, ...duplicates] = rules.filter(({ jump }) => jump === ownChain);
  const foreignRulesBefore = (rule: Rule) =>
    rules.slice(0, rules.indexOf(rule)).filter(isForeign).length;
  const isInPlace =
    jumpRule !== undefined && duplicates.length === 0 && foreignRulesBefore(jumpRule) === position;
  return { isInPlace, next: foreignRules[position] };
}

// Several Skep daemons on a host each have a jump, whose order does not matter.
function isForeign({ jump }: ForeignRule): boolean {
  return !jump?.startsWith(skepChainPrefix);
}
