import { editDistance } from "../../base/edit-distance.ts";
import { byText } from "../../base/lists.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Session } from "../session.ts";

const suggestionsMax = 3;

/**
 * Warns of external volumes that no node has, because a misspelt name would silently give a service an empty one.
 * Resolves with their names.
 */
export async function warnOfMissingVolumes(session: Session, model: StackModel): Promise<string[]> {
  const names = Object.values(model.volumes).flatMap(({ external, name = "" }) =>
    external === true && !name.includes("{{") ? name : [],
  );
  const looks = [...new Set(names)].map(async (name) => {
    const isMissing = await session.client.clusterVolumes.inspect(name).then(
      () => false,
      // An older daemon cannot tell, and a deployer may not see the volume.
      (error: unknown) => hasReason(error, "no-volume"),
    );
    return isMissing ? [name] : [];
  });
  const missing = (await Promise.all(looks)).flat();
  if (missing.length === 0) return [];
  // No deploy may fail for the sake of a hint.
  const volumes = await session.client.clusterVolumes.list().catch(() => []);
  const existing = volumes.map(({ Name }) => Name);
  for (const name of missing) {
    const similar = similarNames(name, existing);
    const hint = similar.length > 0 ? `; did you mean ${similar.join(" or ")}?` : "";
    session.warn(
      `volume ${name} is external, but no node has it: its tasks begin with an empty one${hint}`,
    );
  }
  return missing;
}

/** Pure: the existing names that differ from `name` by a typo or by a stack's prefix, the closest first. */
export function similarNames(name: string, existing: readonly string[]): string[] {
  const distanceTo = (other: string) => editDistance(name.toLowerCase(), other.toLowerCase());
  const withoutStack = (text: string) => text.slice(text.indexOf("_") + 1);
  const isSimilar = (other: string) =>
    distanceTo(other) <= (name.length > 4 ? 2 : 1) ||
    other.endsWith(`_${name}`) ||
    withoutStack(other) === withoutStack(name);
  return [...new Set(existing)]
    .filter(isSimilar)
    .sort((a, b) => distanceTo(a) - distanceTo(b) || byText(a, b))
    .slice(0, suggestionsMax);
}
