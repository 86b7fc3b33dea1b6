import { hasReason } from "../../client/routes/api-error.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Session } from "../session.ts";
import { similarNames } from "../text/similar-names.ts";

/**
 * Warns of external volumes that no node has, because a misspelt name would silently give a service an empty one.
 * Resolves with their names.
 */
export async function warnOfMissingVolumes(session: Session, model: StackModel): Promise<string[]> {
  // Skip templated names, which are expanded per task.
  const names = Object.values(model.volumes).flatMap(({ external, name = "" }) =>
    external === true && !name.includes("{{") ? name : [],
  );
  const checks = [...new Set(names)].map(async (name) => {
    const isMissing = await session.client.clusterVolumes.inspect(name).then(
      () => false,
      // Other errors are inconclusive: the daemon may be dockerd, or the user may lack access to the volume.
      (error: unknown) => hasReason(error, "no-volume"),
    );
    return isMissing ? [name] : [];
  });
  const missing = (await Promise.all(checks)).flat();
  if (missing.length === 0) return [];
  // Only needed for a hint, so errors must not fail the deploy.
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
