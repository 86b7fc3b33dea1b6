import { ClusterError } from "../../base/errors.ts";
import { warnIfUnknown } from "../../operations/stacks/object-names.ts";
import type { Session } from "../session.ts";

/** Runs `volume forget`. */
export async function forgetBackups(
  session: Session,
  name: string,
  { yes }: { readonly yes?: boolean },
): Promise<void> {
  const { backups } = session.client;
  const counted = (count: number) => `${count} backup${count === 1 ? "" : "s"} of volume ${name}`;
  if (!yes) {
    const { length } = await backups.list(name);
    if (length === 0) throw new ClusterError("NOT_FOUND", `volume ${name} has no backups`);
    throw new Error(`this deletes ${counted(length)} for good; confirm it with --yes`);
  }
  const { Forgotten, Kept } = await backups.forget(name);
  if (Forgotten > 0)
    session.print(`Deleted ${counted(Forgotten)}. The space is free within a day.`);
  else if (Kept === 0) {
    await warnIfUnknown(session, "volume", name);
    session.print(`Volume ${name} has no backups.`);
  }
  if (Kept > 0)
    throw new Error(
      `kept ${counted(Kept)} from before this swarm was restored, because the former swarm may still run; if it does not, delete the snapshots with the tag volume=${name} by \`restic forget\``,
    );
}
