import type { Command } from "commander";
import type {
  RepositoryCheckJson,
  RepositoryCheckRequestJson,
  RepositoryDamageJson,
} from "../../api/wire/swarm-repository.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatAge, parseTime, shortBackupId } from "../../client/text/units.ts";
import { timeText } from "../../client/text/volume-texts.ts";
import { adaptivePollDelay } from "../../operations/pause.ts";
import { withRetry } from "../../operations/retry-request.ts";
import type { OpenSession, Session } from "../session.ts";

const repairCommand = "skep swarm repository repair";
const pollMs = 500;

/** Adds `skep swarm repository check` and `repair`. */
export function addCheckCommands(repository: Command, open: OpenSession): void {
  repository
    .command("check")
    .description("Read all data in the repository now, and report damage")
    .action(() => check(open(), {}));
  repository
    .command("repair")
    .description("Take damaged files out of use, and store their data again from the volumes")
    .option("--forget", "also remove this swarm's backups that still lack data")
    .action(({ forget }: { forget?: boolean }) =>
      check(open(), { Repair: true, Forget: forget === true }),
    );
}

/** A short summary of the last repository check. */
export function repositoryCheckText(state: RepositoryCheckJson, nowMs: number): string {
  if (state.Pending) return "running";
  if (state.Error !== "") return `failed: ${state.Error}`;
  if (state.Time === undefined) return "none";
  return `${formatAge(nowMs - parseTime(state.Time))}, ${state.Damage ? "damaged" : "no damage"}`;
}

/** Describes the damage and how to repair it. */
export function damageText(
  damage: RepositoryDamageJson,
  location: string,
  isAfterRepair: boolean,
): string {
  return [
    `restic has found damage: ${damage.Message}`,
    ...repairAdvice(damage, location, isAfterRepair),
  ]
    .map(escapeControl)
    .join("\n");
}

function repairAdvice(
  damage: RepositoryDamageJson,
  location: string,
  isAfterRepair: boolean,
): string[] {
  const { InProgress, Files, Snapshots, SnapshotCount } = damage;
  if (InProgress) return [`The leader is examining it. "${repairCommand}" waits for the outcome.`];
  if (Files.length > 0) {
    return [
      `These files in ${location} have changed, and new backups may depend on them too:`,
      ...Files.map((file) => `  ${file}`),
      isAfterRepair
        ? `The leader's restic cannot remove them. Move them out of the repository on its server, and run "${repairCommand}" again.`
        : `Put sound copies in their place if you have any. Then run "${repairCommand}".`,
    ];
  }
  if (SnapshotCount === 0) {
    return [
      `Run "${repairCommand}". If the damage stays, choose a new location with "skep swarm repository set".`,
    ];
  }
  const foreign = Snapshots.filter(({ Foreign }) => Foreign).map(({ ID }) => shortBackupId(ID));
  // Only the latest snapshots are listed. Any of the others may belong to this swarm.
  const mayIncludeOwn = foreign.length < SnapshotCount;
  return [
    "New backups are sound. These lack data that could not be stored again:",
    ...Snapshots.map(
      ({ ID, Time, Content }) => `  ${shortBackupId(ID)}  ${timeText(Time)}  ${Content}`,
    ),
    ...(SnapshotCount > Snapshots.length
      ? [`  and ${SnapshotCount - Snapshots.length} older ones`]
      : []),
    ...(mayIncludeOwn
      ? [
          `Fetch the files that you still need from them, and remove them with "${repairCommand} --forget".`,
        ]
      : []),
    ...(foreign.length > 0
      ? [
          `Skep removes no backups of other or earlier swarms: run "restic forget ${foreign.join(" ")}", and then "${repairCommand}".`,
        ]
      : []),
  ];
}

// Ctrl-C ends only the waiting.
async function check(session: Session, request: RepositoryCheckRequestJson): Promise<void> {
  const before = await session.client.repository.inspect();
  await session.client.repository.check(request);
  session.print("The leader reads all data in the repository.");
  const pause = adaptivePollDelay(session.interrupted, pollMs);
  while (await pause()) {
    const { ID, Check, Spec } = await withRetry(session, () => session.client.repository.inspect());
    if (Check?.Pending) continue;
    if (Check === undefined || Check.Error !== "" || ID !== before.ID) {
      const reason = Check?.Error || "another repository was set";
      throw new Error(`the check could not be completed: ${reason}`);
    }
    if (Check.Damage === undefined) return session.print("The repository is sound.");
    session.print(damageText(Check.Damage, Spec.Location, request.Repair === true));
    throw new Error("the repository is damaged");
  }
  session.print(
    "\nOperation continuing in background.\nUse `skep swarm repository show` to check progress.",
  );
}
