import { covers } from "../../../api/syntax/users/rights.ts";

/** Why a card has no charts. For a deployer, the daemon silently leaves out all that is not in their stacks. */
export function emptyChartsText(
  { kind, stack }: { readonly kind?: string; readonly stack?: string },
  rights: readonly string[] | undefined,
): string {
  if (rights === undefined) return "No metrics have arrived for this time.";
  const seesAll = ["admin", `read=${stack ?? ""}`].some((right) => covers(rights, right));
  if (seesAll) return "Nothing was measured in this time.";
  return kind === "node"
    ? 'The metrics of a host need the right "read", which you lack.'
    : 'Your stacks have no such metrics in this time. Those of others need the right "read".';
}
