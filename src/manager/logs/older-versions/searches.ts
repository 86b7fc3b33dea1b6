import type { LogSubscriptionOptions } from "../../../gen/skep/LogSubscriptionOptions.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import { features, hasFeature } from "../../../model/features/features.ts";

/** Whether the node ignores a pattern, counts `tail` before it applies `until`, and follows past that. */
export function cannotSearch(node: Node | undefined): boolean {
  return node?.description ? !hasFeature(node.description, "log-search") : false;
}

/** Pure: why a node of an older version would leave out lines that these options ask for, if it would. */
export function upgradeReason(options: LogSubscriptionOptions | null): string | undefined {
  const needs = `needs Skep ${features["log-search"].since} or later for`;
  if (options?.pattern) return `${needs} --grep`;
  return options?.until && options.tail > 0 ? `${needs} --tail with --until` : undefined;
}
