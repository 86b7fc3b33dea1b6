import { type ClusterVolumeJson, isTracked } from "../../api/wire/cluster-volume.ts";
import type { RestoreStartedJson } from "../../api/wire/volume-backup.ts";
import { invalid } from "../../project/values/values.ts";
import { confirm, mayAsk } from "../input/confirm.ts";
import { nodeRefOf } from "../input/node-ref.ts";
import { shortBackupId } from "../output/units.ts";
import { formatUserError, type Session, type WaitFlags } from "../session.ts";
import { parseBackupChoice } from "./backup-choice.ts";
import {
  requiringRestoreSupport,
  requiringVolumeSupport,
  unlessTooOld,
} from "./older-versions/unknown-routes.ts";
import { planLines, timeAndAge } from "./restore-plan.ts";
import { withUndoHint } from "./undo-hint.ts";
import { confirmedQuery } from "./volume-texts.ts";
import { waitForTransfer, waitForUsers } from "./wait-for-transfer.ts";

export interface RestoreOptions extends WaitFlags {
  readonly all?: boolean;
  readonly allowMetadataLoss?: boolean;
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
    readonly allowMetadataLoss: 1 | undefined;
    readonly volumes?: string;
  };
}

/** Runs one step of a restore, and either propagates or collects its error. */
type Attempt = (step: () => Promise<void>) => Promise<void>;

/** Runs `volume restore`. */
export async function restoreVolumes(
  session: Session,
  name: string | undefined,
  options: RestoreOptions,
): Promise<void> {
  const hasValidSelection = options.all ? name === undefined : name !== undefined;
  if (!hasValidSelection) {
    throw new Error("give either the name of a volume or --all");
  }
  if (options.into !== undefined && (options.all || !/^[a-zA-Z\d][\w.@-]*$/.test(options.into))) {
    throw invalid("--into", options.into, "the name of a volume, and no --all");
  }
  const at = options.at === undefined ? undefined : parseBackupChoice(options.at, session.now());
  if (options.node === "") throw invalid("--node", "", "a node's hostname or ID");
  const node = options.node && (await nodeRefOf(session, options.node));
  const allowMetadataLoss = options.allowMetadataLoss ? 1 : undefined;
  const query = { at, node, alone: options.alone ? 1 : undefined, allowMetadataLoss } as const;
  if (name === undefined) await restoreAllLost(session, query, options);
  else await restoreSequentially(session, [{ name, query }], options, (step) => step());
}

// Continues past failures, and throws all errors at the end.
async function restoreAllLost(
  session: Session,
  query: Restore["query"],
  options: RestoreOptions,
): Promise<void> {
  // `at` is now either an RFC 3339 time, which has colons, or a backup ID.
  if (query.at !== undefined && !query.at.includes(":")) {
    throw invalid("--at", query.at, "a time, because an ID names the backup of only one volume");
  }
  const volumes = await requiringVolumeSupport(session.client.clusterVolumes.list());
  const restores = volumes.filter(hasLostItsData).map(({ ID }) => ({ name: ID, query }));
  if (restores.length === 0 && options.quiet !== true) {
    session.print("no volume needs a restore: none is unreachable or lost");
  }
  const problems: string[] = [];
  await restoreSequentially(session, restores, options, (step) =>
    step().catch((error: unknown) => void problems.push(formatUserError(error))),
  );
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

// Sequential, so that each choice of node accounts for the disk space used by earlier restores.
async function restoreSequentially(
  session: Session,
  requested: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<void> {
  // With `--all`, two restores may include the same shared volume. Planning assigns it to the first.
  const restores =
    mayAsk(options) || requested.length > 1
      ? await confirmRestores(session, requested, options, attempt)
      : requested;
  const startedVolumes = new Set<string>();
  const users: string[] = [];
  for (const restore of restores) {
    if (startedVolumes.has(restore.name)) continue;
    await attempt(async () => {
      if (session.interrupted.aborted) throw new Error(`volume ${restore.name} was not restored`);
      await withUndoHint(session, options.into ?? restore.name, options, async () => {
        const started = await startRestore(session, restore, options);
        for (const id of started.Volumes) startedVolumes.add(id);
        if (options.detach !== true)
          users.push(...(await waitForTransfer(session, started, options)));
      });
    });
  }
  // A service may need several of the volumes, so it is awaited only after the last one.
  await waitForUsers(session, users, options);
}

// Returns requests for exactly the planned volumes. In a terminal it shows the plans first, and asks once. Throws CANCELLED.
async function confirmRestores(
  session: Session,
  requested: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<Restore[]> {
  const restores: Restore[] = [];
  const planned = new Set<string>();
  for (const { name, query } of requested) {
    if (planned.has(name)) continue;
    await attempt(async () => {
      const fullPlan = await unlessTooOld(
        session.client.backups.planRestore(name, { ...query, into: options.into }),
      );
      if (fullPlan === undefined) {
        const others = options.alone ? "" : ", and may replace every volume that was saved with it";
        if (mayAsk(options))
          session.warn(
            `the managers are too old to preview a restore: it replaces volume ${options.into ?? name}${others}`,
          );
        restores.push({ name, query });
        return;
      }
      const plan = { ...fullPlan, Volumes: fullPlan.Volumes.filter(({ ID }) => !planned.has(ID)) };
      for (const { ID } of plan.Volumes) planned.add(ID);
      if (mayAsk(options)) for (const line of planLines(plan, session.now())) session.print(line);
      restores.push({ name, query: { ...query, ...confirmedQuery(plan) } });
    });
  }
  if (restores.length > 0) await confirm("Restore, and set the present data aside?", options);
  return restores;
}

// A volume removed by a user has no NodeID and is skipped. An "undecided" volume needs a restore only if it has no
// stale copy to choose from.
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
    ? requiringVolumeSupport(backups.restore(name, query))
    : requiringRestoreSupport(backups.restoreInto(name, into, query)));
  const { ID, Time } = started.Backup;
  if (options.quiet !== true) {
    const from = into === name ? "" : `, from volume ${name}`;
    session.print(
      `volume ${into}: restoring backup ${shortBackupId(ID)} of ${timeAndAge(Time, session.now())}${from}`,
    );
    for (const id of started.Volumes.filter((other) => other !== into)) {
      session.print(`volume ${id}: restoring the same instant, because a task writes both`);
    }
  }
  return started;
}
