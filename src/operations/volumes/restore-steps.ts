import type { RestoreStartedJson } from "../../api/wire/volume-backup.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { confirmedQuery, planLines, timeAndAge } from "../../client/text/volume-texts.ts";
import { mayAsk } from "../guard/choose-action.ts";
import { notice, type OperationSession } from "../session.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";

export interface RestoreOptions extends WaitChoice {
  /** A stale copy that takes the place of a backup. It needs `into`. */
  readonly copy?: string | undefined;
  /** The volume that gets the data, if it is another one. */
  readonly into?: string;
  readonly yes?: boolean;
}

/** One request to the daemon, which may restore other volumes together with the named one. */
export interface Restore {
  readonly name: string;
  readonly query: {
    readonly at?: string | undefined;
    readonly node?: string | undefined;
    readonly alone?: 1 | undefined;
    readonly allowMetadataLoss?: 1 | undefined;
    readonly giveUpHost?: 1 | undefined;
    readonly partial?: 1 | undefined;
    readonly volumes?: string;
  };
}

export const restoreQuestion = "Restore, and set the present data aside?";

/** Runs one step of a volume's restore, and either propagates or collects its error. */
export type Attempt = (name: string, step: () => Promise<void>) => Promise<void>;

/**
 * Returns requests for exactly the planned volumes. A volume that two restores include is assigned to the first. If the
 * user can be asked, it reports the plans first, and asks once. Throws CANCELLED.
 */
export async function confirmRestores(
  session: OperationSession,
  requested: readonly Restore[],
  options: RestoreOptions,
  attempt: Attempt,
): Promise<Restore[]> {
  const restores: Restore[] = [];
  const planned = new Set<string>();
  for (const { name, query } of requested) {
    if (planned.has(name)) continue;
    await attempt(name, async () => {
      const fullPlan = await session.client.backups.planRestore(name, {
        ...query,
        into: options.into,
      });
      const plan = { ...fullPlan, Volumes: fullPlan.Volumes.filter(({ ID }) => !planned.has(ID)) };
      for (const { ID } of plan.Volumes) planned.add(ID);
      if (mayAsk(session, options))
        for (const line of planLines(plan, session.now())) session.emit(notice(line));
      restores.push({ name, query: { ...query, ...confirmedQuery(plan) } });
    });
  }
  if (restores.length > 0 && mayAsk(session, options)) await session.confirm?.(restoreQuestion);
  return restores;
}

/** Asks the leader to restore a backup, and says which. */
export async function startRestore(
  session: OperationSession,
  { name, query }: Restore,
  options: RestoreOptions,
): Promise<RestoreStartedJson> {
  const { into = name } = options;
  const { backups } = session.client;
  const started = await (into === name
    ? backups.restore(name, query)
    : backups.restoreInto(name, into, query));
  const { ID, Time } = started.Backup;
  if (options.quiet !== true) {
    const from = into === name ? "" : `, from volume ${name}`;
    session.emit(
      notice(
        `volume ${into}: restoring backup ${shortBackupId(ID)} of ${timeAndAge(Time, session.now())}${from}`,
      ),
    );
    for (const id of started.Volumes.filter((other) => other !== into)) {
      session.emit(notice(`volume ${id}: restoring the same instant, because a task writes both`));
    }
  }
  return started;
}
