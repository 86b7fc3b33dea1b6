import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import { invalid } from "../../project/values/values.ts";
import { nodeRefOf } from "../input/node-ref.ts";
import { problemText, type Session, type WaitFlags } from "../session.ts";
import { timeText } from "./back-up-volume.ts";
import { parseBackupChoice } from "./backup-choice.ts";
import { knowingRestores, knowingVolumes } from "./older-versions/unknown-routes.ts";
import { waitForTransfer } from "./wait-for-transfer.ts";
import { withWayBack } from "./way-back.ts";

export interface RestoreOptions extends WaitFlags {
  readonly all?: boolean;
  readonly alone?: boolean;
  readonly at?: string;
  readonly into?: string;
  readonly node?: string;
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
  if (options.into !== undefined && (options.all || !/^[a-zA-Z\d][\w.@-]*$/.test(options.into))) {
    throw invalid("--into", options.into, "the name of a volume, and no --all");
  }
  const at = options.at === undefined ? undefined : parseBackupChoice(options.at, session.now());
  if (options.node === "") throw invalid("--node", "", "a node's hostname or ID");
  const query = { at, node: options.node && (await nodeRefOf(session, options.node)) };
  const begun = new Set<string>();
  const restoreOne = (id: string) =>
    withWayBack(session, options.into ?? id, options, () =>
      restore(session, id, query, options, begun),
    );
  if (name !== undefined) return await restoreOne(name);
  if (at !== undefined && !at.includes(":")) {
    throw invalid("--at", at, "a time, because an ID names the backup of only one volume");
  }
  const volumes = await knowingVolumes(session.client.clusterVolumes.list());
  const gone = volumes.filter(hasLostItsData);
  if (gone.length === 0 && options.quiet !== true) {
    session.print("no volume needs a restore: none is unreachable or lost");
  }
  const problems: string[] = [];
  // One after the other, so that each node is chosen with the space that the others have taken.
  for (const { ID } of gone) {
    if (begun.has(ID)) continue;
    if (session.interrupted.aborted) problems.push(`volume ${ID} was not restored`);
    else await restoreOne(ID).catch((e) => problems.push(problemText(e)));
  }
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

// A volume that a user has removed has no node any more. One without a copy to choose from waits for its backup.
function hasLostItsData(volume: ClusterVolumeJson): boolean {
  const { State, NodeID, StaleCopies } = volume;
  if (!isTracked(volume)) return false;
  if (State === "undecided") return StaleCopies.length === 0;
  return ["unreachable", "lost"].includes(State) && NodeID !== "";
}

// `begun` collects the volumes whose restore has begun.
async function restore(
  session: Session,
  name: string,
  query: { readonly at: string | undefined; readonly node: string | undefined },
  options: RestoreOptions,
  begun: Set<string>,
): Promise<void> {
  const alone = options.alone === true ? 1 : undefined;
  const { into = name } = options;
  const { backups } = session.client;
  const started = await (into === name
    ? knowingVolumes(backups.restore(name, { ...query, alone }))
    : knowingRestores(backups.restoreInto(name, into, { ...query, alone })));
  const { ID, Time } = started.Backup;
  for (const id of started.Volumes) begun.add(id);
  if (options.quiet !== true) {
    const from = into === name ? "" : `, from volume ${name}`;
    session.print(`volume ${into}: restoring backup ${ID.slice(0, 8)} of ${timeText(Time)}${from}`);
    for (const id of started.Volumes.filter((one) => one !== into)) {
      session.print(`volume ${id}: restoring the same instant, because a task writes both`);
    }
  }
  if (options.detach !== true) await waitForTransfer(session, started, options);
}
