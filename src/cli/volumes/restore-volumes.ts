import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import type { RestoreStartedJson } from "../../api/wire/volume-backup.ts";
import { invalid } from "../../project/values/values.ts";
import { confirm, mayAsk } from "../input/confirm.ts";
import { nodeRefOf } from "../input/node-ref.ts";
import { problemText, type Session, type WaitFlags } from "../session.ts";
import { parseBackupChoice } from "./backup-choice.ts";
import { knowingRestores, knowingVolumes, unlessTooOld } from "./older-versions/unknown-routes.ts";
import { planLines, timeAndAge } from "./restore-plan.ts";
import { withUndoHint } from "./undo-hint.ts";
import { confirmedQuery } from "./volume-texts.ts";
import { waitForTransfer } from "./wait-for-transfer.ts";

export interface RestoreOptions extends WaitFlags {
  readonly all?: boolean;
  readonly alone?: boolean;
  readonly at?: string;
  readonly into?: string;
  readonly node?: string;
  readonly yes?: boolean;
}

/** One request to the daemon, which may restore other volumes together with the named one. */
interface Restore {
  readonly name: string;
  readonly query: {
    readonly at: string | undefined;
    readonly node: string | undefined;
    readonly alone: 1 | undefined;
    readonly volumes?: string;
  };
}

/** Runs one step of a restore, and decides whether its error ends the command. */
type Attempt = (step: () => Promise<void>) => Promise<void>;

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
  const node = options.node && (await nodeRefOf(session, options.node));
  const query = { at, node, alone: options.alone ? 1 : undefined } as const;
  if (name === undefined) await restoreAllLost(session, query, options);
  else await restoreInTurn(session, [{ name, query }], options, (step) => step());
}

// A volume that cannot be restored does not keep the others from it.
async function restoreAllLost(
  session: Session,
  query: Restore["query"],
  options: RestoreOptions,
): Promise<void> {
  if (query.at !== undefined && !query.at.includes(":")) {
    throw invalid("--at", query.at, "a time, because an ID names the backup of only one volume");
  }
  const volumes = await knowingVolumes(session.client.clusterVolumes.list());
  const restores = volumes.filter(hasLostItsData).map(({ ID }) => ({ name: ID, query }));
  if (restores.length === 0 && options.quiet !== true) {
    session.print("no volume needs a restore: none is unreachable or lost");
  }
  const problems: string[] = [];
  await restoreInTurn(session, restores, options, (step) =>
    step().catch((error: unknown) => void problems.push(problemText(error))),
  );
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

// One after the other, so that each node is chosen with the space that the earlier restores have taken.
async function restoreInTurn(
  session: Session,
  wanted: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<void> {
  // Two restores of `--all` may include the same shared volume. Their plans give it to the first.
  const restores =
    mayAsk(options) || wanted.length > 1
      ? await confirmRestores(session, wanted, options, attempt)
      : wanted;
  const begun = new Set<string>();
  for (const restore of restores) {
    if (begun.has(restore.name)) continue;
    await attempt(async () => {
      if (session.interrupted.aborted) throw new Error(`volume ${restore.name} was not restored`);
      await withUndoHint(session, options.into ?? restore.name, options, async () => {
        const started = await startRestore(session, restore, options);
        for (const id of started.Volumes) begun.add(id);
        if (options.detach !== true) await waitForTransfer(session, started, options);
      });
    });
  }
}

// Returns requests for exactly the planned volumes. In a terminal it shows the plans first, and asks once. Throws CANCELLED.
async function confirmRestores(
  session: Session,
  wanted: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<Restore[]> {
  const restores: Restore[] = [];
  const planned = new Set<string>();
  for (const { name, query } of wanted) {
    if (planned.has(name)) continue;
    await attempt(async () => {
      const whole = await unlessTooOld(
        session.client.backups.planRestore(name, { ...query, into: options.into }),
      );
      if (whole === undefined) {
        const others = options.alone ? "" : ", and may replace every volume that was saved with it";
        if (mayAsk(options))
          session.warn(
            `the managers are too old to preview a restore: it replaces volume ${options.into ?? name}${others}`,
          );
        restores.push({ name, query });
        return;
      }
      const plan = { ...whole, Volumes: whole.Volumes.filter(({ ID }) => !planned.has(ID)) };
      for (const { ID } of plan.Volumes) planned.add(ID);
      if (mayAsk(options)) for (const line of planLines(plan, session.now())) session.print(line);
      restores.push({ name, query: { ...query, ...confirmedQuery(plan) } });
    });
  }
  if (restores.length > 0) await confirm("Restore, and set the present data aside?", options);
  return restores;
}

// A volume that a user has removed has no node any more. One without a copy to choose from waits for its backup.
function hasLostItsData(volume: ClusterVolumeJson): boolean {
  const { State, NodeID, StaleCopies } = volume;
  if (!isTracked(volume)) return false;
  if (State === "undecided") return StaleCopies.length === 0;
  return ["unreachable", "lost"].includes(State) && NodeID !== "";
}

async function startRestore(
  session: Session,
  { name, query }: Restore,
  options: RestoreOptions,
): Promise<RestoreStartedJson> {
  const { into = name } = options;
  const { backups } = session.client;
  const started = await (into === name
    ? knowingVolumes(backups.restore(name, query))
    : knowingRestores(backups.restoreInto(name, into, query)));
  const { ID, Time } = started.Backup;
  if (options.quiet !== true) {
    const from = into === name ? "" : `, from volume ${name}`;
    session.print(
      `volume ${into}: restoring backup ${ID.slice(0, 8)} of ${timeAndAge(Time, session.now())}${from}`,
    );
    for (const id of started.Volumes.filter((other) => other !== into)) {
      session.print(`volume ${id}: restoring the same instant, because a task writes both`);
    }
  }
  return started;
}
