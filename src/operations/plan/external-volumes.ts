import { hasReason } from "../../client/routes/api-error.ts";
import { similarNames } from "../../client/text/similar-names.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { type OperationSession, warning } from "../session.ts";

/**
 * Warns of external volumes that no node has, and suggests names among those that the user may see. The leader refuses
 * a new mount of such a volume.
 */
export async function warnOfMissingVolumes(
  session: OperationSession,
  model: StackModel,
): Promise<void> {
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
  if (missing.length === 0) return;
  // Only needed for a hint, so errors must not fail the deploy.
  const volumes = await session.client.clusterVolumes.list().catch(() => []);
  const existing = volumes.map(({ Name }) => Name);
  for (const name of missing) {
    const similar = similarNames(name, existing);
    const hint = similar.length > 0 ? `; did you mean ${similar.join(" or ")}?` : "";
    session.emit(warning(`volume ${name} is external, but no node has it${hint}`));
  }
}
