import { editDistance } from "../../base/edit-distance.ts";
import { byText } from "../../base/lists.ts";

const suggestionsMax = 3;

/** The existing names that differ from `name` by a typo or by a stack's prefix, the closest first. */
export function similarNames(name: string, existing: readonly string[]): string[] {
  const distanceTo = (other: string) => editDistance(name.toLowerCase(), other.toLowerCase());
  const withoutStack = (text: string) => text.slice(text.indexOf("_") + 1);
  const distance = (other: string) => Math.min(distanceTo(other), distanceTo(withoutStack(other)));
  const typosMax = name.length > 4 ? 2 : 1;
  const isSimilar = (other: string) =>
    distance(other) <= typosMax ||
    other.endsWith(`_${name}`) ||
    withoutStack(other) === withoutStack(name);
  return [...new Set(existing)]
    .filter(isSimilar)
    .sort((a, b) => distanceTo(a) - distanceTo(b) || byText(a, b))
    .slice(0, suggestionsMax);
}
