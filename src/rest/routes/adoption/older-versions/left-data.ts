import type { AdoptionItemJson } from "../../../../api/wire/adoption.ts";

/** Pure: a node of 0.4.0 only warns of a Compose service whose data it leaves behind. That fails the adoption. */
export function judged(item: AdoptionItemJson, kind: string): AdoptionItemJson {
  if (kind !== "compose" || item.Kind !== "service") return item;
  const Detail =
    "it has folders or anonymous volumes, which this node's version of Skep does not copy: upgrade it";
  return { ...item, Outcome: "failed", Detail };
}
