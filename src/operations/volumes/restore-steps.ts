import type { RestoreStartedJson } from "../../api/wire/volume-backup.ts";
import { confirm, mayAsk } from "../../cli/input/confirm.ts";
import type { Session, WaitFlags } from "../../cli/session.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { confirmedQuery } from "../../client/text/volume-texts.ts";
import { planLines, timeAndAge } from "./restore-plan.ts";

export interface RestoreOptions extends WaitFlags {
  readonly all?: boolean;
  readonly allowMetadataLoss?: boolean;
  readonly alone?: boolean;
  readonly at?: string;
  readonly copy?: string;
  readonly giveUpHost?: boolean;
  readonly ignoreUnreadable?: boolean;
  readonly into?: string;
  readonly node?: string;
  readonly yes?: boolean;
}

/** One request to the daemon, which may restore other volumes together with the named one. */
export interface Restore {
  readonly name: string;
  readonly query: {
    readonly at: string | undefined;
    readonly node: string | undefined;
    readonly alone: 1 | undefined;
    readonly allowMetadataLoss: 1 | undefined;
    readonly giveUpHost: 1 | undefined;
    readonly partial: 1 | undefined;
    readonly volumes?: string;
  };
}

/** Runs one step of a volume's restore, and either propagates or collects its error. */
export type Attempt = (name: string, step: () => Promise<void>) => Promise<void>;

/**
 * Returns requests for exactly the planned volumes. A volume that two restores include is assigned to the first. In a
 * terminal it shows the plans first, and asks once. Throws CANCELLED.
 */
export async function confirmRestores(
  session: Session,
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
      if (mayAsk(options)) for (const line of planLines(plan, session.now())) session.print(line);
      restores.push({ name, query: { ...query, ...confirmedQuery(plan) } });
    });
  }
  if (restores.length > 0) await confirm("Restore, and set the present data aside?", options);
  return restores;
}

/** Asks the leader to restore a backup, and says which. */
export async function startRestore(
  session: Session,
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
    session.print(
      `volume ${into}: restoring backup ${shortBackupId(ID)} of ${timeAndAge(Time, session.now())}${from}`,
    );
    for (const id of started.Volumes.filter((other) => other !== into)) {
      session.print(`volume ${id}: restoring the same instant, because a task writes both`);
    }
  }
  return started;
}
