import type { VisibilityFilter } from "../../../model/visibility.ts";
import { volumeSubject } from "../../../model/volumes/owner.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { backupPolicyOf } from "./backup-policy.ts";

/** Warnings about the backup repository. They omit details, because read-only users see them too. */
export function repositoryWarnings(
  view: StoreView,
  isShown: VisibilityFilter = () => true,
): string[] {
  const showsSwarm = isShown({ kind: "backup", object: "swarm", stack: "" });
  const status = showsSwarm ? view.cluster()?.repository?.status : undefined;
  const advice = '"skep swarm repository show" says why';
  return [
    ...(status?.backupError ? [`the last backup of the swarm has failed: ${advice}`] : []),
    ...(status?.damage
      ? ['the repository for backups is damaged: run "skep swarm repository repair"']
      : []),
    ...failingVolumes(view, isShown),
    ...(status?.pruneError ? [`old backups could not be removed: ${advice}`] : []),
  ];
}

/** A single warning for all volumes whose scheduled backups fail, to keep everyday listings short. */
function failingVolumes(view: StoreView, isShown: VisibilityFilter): string[] {
  const [first, ...more] = [...view.all("volume")]
    .filter((volume) => volume.backups?.error && backupPolicyOf(view, volume).isScheduled)
    .filter((volume) => isShown({ kind: "backup", ...volumeSubject(volume) }));
  if (first === undefined) return [];
  const which = `volume ${first.id}${more.length > 0 ? ` and ${more.length} more` : ""}`;
  return [`the last backup of ${which} has failed: "skep volume ls --cluster" says why`];
}
