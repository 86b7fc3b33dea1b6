import { hasReason } from "../../client/routes/api-error.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Session } from "../session.ts";

/** Warns of external volumes that no node has, because a misspelt name would silently give a service an empty one. */
export async function warnOfMissingVolumes(session: Session, model: StackModel): Promise<void> {
  const names = Object.values(model.volumes).flatMap(({ external, name = "" }) =>
    external === true && !name.includes("{{") ? name : [],
  );
  const looks = [...new Set(names)].map(async (name) => {
    const isMissing = await session.client.clusterVolumes.inspect(name).then(
      () => false,
      // An older daemon cannot tell, and a deployer may not see the volume.
      (error: unknown) => hasReason(error, "no-volume"),
    );
    return { name, isMissing };
  });
  for (const { name, isMissing } of await Promise.all(looks)) {
    if (isMissing)
      session.warn(
        `volume ${name} is external, but no node has it: its tasks begin with an empty one`,
      );
  }
}
