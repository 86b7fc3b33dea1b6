import type { ClusterVolumeJson } from "../../rest/wire/cluster-volume.ts";
import type { RestoreStartedJson } from "../../rest/wire/volume-backup.ts";
import { nodeRefOf } from "../input/node-ref.ts";
import { invalid } from "../input/values.ts";
import { problemText, type Session } from "../session.ts";
import { timeText } from "./back-up-volume.ts";
import { parseBackupChoice } from "./backup-choice.ts";
import { knowingVolumes, volumePath } from "./volume-calls.ts";
import { waitForTransfer } from "./wait-for-transfer.ts";

export interface RestoreOptions {
  readonly all?: boolean;
  readonly at?: string;
  readonly node?: string;
  readonly detach?: boolean;
  readonly quiet?: boolean;
}

/** Runs `volume restore`. */
export async function restoreVolumes(
  session: Session,
  name: string | undefined,
  options: RestoreOptions,
): Promise<void> {
  if ((name === undefined) !== (options.all === true)) {
    throw new Error("give either the name of a volume or --all");
  }
  const at = options.at === undefined ? undefined : parseBackupChoice(options.at, session.now());
  if (options.node === "") throw invalid("--node", "", "a node's hostname or ID");
  const query = { at, node: options.node && (await nodeRefOf(session, options.node)) };
  if (name !== undefined) return await restore(session, name, query, options);
  if (at !== undefined && !at.includes(":")) {
    throw invalid("--at", at, "a time, because an ID names the backup of only one volume");
  }
  const volumes = await knowingVolumes(session.client.get<ClusterVolumeJson[]>("/swarm/volumes"));
  const gone = volumes.filter(hasLostItsData);
  if (gone.length === 0 && options.quiet !== true) {
    session.print("no volume needs a restore: none is unreachable or lost");
  }
  const problems: string[] = [];
  // One after the other, so that each node is chosen with the space that the others have taken.
  for (const { ID } of gone) {
    if (session.interrupted.aborted) problems.push(`volume ${ID} was not restored`);
    else await restore(session, ID, query, options).catch((e) => problems.push(problemText(e)));
  }
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

// A volume that a user has removed has no node any more.
function hasLostItsData({ State, Policy, NodeID }: ClusterVolumeJson): boolean {
  return ["follow", "stay"].includes(Policy) && ["unreachable", "lost"].includes(State) && !!NodeID;
}

async function restore(
  session: Session,
  name: string,
  query: { readonly at: string | undefined; readonly node: string | undefined },
  options: RestoreOptions,
): Promise<void> {
  const started = await knowingVolumes(
    session.client.post<RestoreStartedJson>(`${volumePath(name)}/restore`, { query }),
  );
  const { ID, Time } = started.Backup;
  if (options.quiet !== true) {
    session.print(`volume ${name}: restoring backup ${ID.slice(0, 8)} of ${timeText(Time)}`);
  }
  if (options.detach !== true) await waitForTransfer(session, started, options);
}
