import type { Command } from "commander";
import type { RepositorySpecJson } from "../../api/wire/swarm-repository.ts";
import { defined } from "../../base/defined.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatAge, parseTime, shortBackupId } from "../../client/text/units.ts";
import { parseCount, parseDuration } from "../../project/values/values.ts";
import { jsonOption } from "../output/json-option.ts";
import { formatSummary } from "../output/summary.ts";
import type { OpenSession, Session } from "../session.ts";
import { printAddedBackups } from "../volume/added-backups.ts";
import { addCheckCommands, damageText, repositoryCheckText } from "../volume/check-repository.ts";

/** The flags that `repository set` and `restore` share. */
export interface ServerOptions {
  s3Region?: string;
  sftpHostKey?: string;
}

interface SetOptions extends ServerOptions {
  passwordSecret?: string;
  s3AccessKeySecret?: string;
  s3SecretKeySecret?: string;
  s3CaSecret?: string;
  sftpKeySecret?: string;
  swarmInterval?: string;
  swarmKeepDays?: string;
}

/** Adds `skep swarm repository` and its commands. */
export function addRepositoryCommands(swarm: Command, open: OpenSession): void {
  const repository = swarm
    .command("repository")
    .description("Manage the restic repository for backups");
  const set = repository
    .command("set")
    .description("Set the repository, create it if there is none, and save the swarm there")
    .argument(
      "[location]",
      "s3:https://HOST/BUCKET, sftp:USER@HOST:PATH or a folder (default: change the present setting)",
    )
    .option("--password-secret <secret>", "secret with the repository's password")
    .option("--s3-access-key-secret <secret>", "secret with the id of the S3 access key")
    .option("--s3-secret-key-secret <secret>", "secret with the S3 secret key")
    .option("--s3-ca-secret <secret>", "secret with the root certificate of a private S3 server")
    .option("--sftp-key-secret <secret>", "secret with the private key of the SFTP user");
  addServerFlags(set)
    .option(
      "--swarm-interval <duration>",
      "longest time between two backups of the swarm (default: 1h; 6h on S3)",
    )
    .option("--swarm-keep-days <count>", "retention of the swarm's backups, in days (default: 30)")
    .action((location: string | undefined, options: SetOptions) =>
      setRepository(open(), location, options),
    );
  repository
    .command("show")
    .description("Show the repository and the last backup of the swarm")
    .option("--json", "print JSON")
    .addOption(jsonOption())
    .action((options: { json?: boolean }) => show(open(), options));
  repository
    .command("backup")
    .description("Save the swarm and its images in the repository now")
    .action(() => backUp(open(), { awaitsImages: true }));
  addCheckCommands(repository, open);
  repository
    .command("unset")
    .description("Stop all backups; existing ones are not deleted")
    .action(async () => {
      const session = open();
      await session.client.repository.unset();
      session.print("The swarm has no repository now, and makes no backups.");
    });
}

export function addServerFlags(command: Command): Command {
  return command
    .option("--s3-region <region>", "region of the bucket, if the server does not report it")
    .option("--sftp-host-key <key|file>", "public key of the SFTP server, or a file with its keys");
}

/** Converts `--s3-region` and `--sftp-host-key` to API fields. */
export async function serverFields({
  s3Region,
  sftpHostKey: key,
}: ServerOptions): Promise<Pick<RepositorySpecJson, "S3Region" | "SFTPHostKeys">> {
  // The base64 part of an ssh public key starts with "AAAA". Any other value is a file path.
  const keys =
    key === undefined || /\sAAAA/.test(key) ? key : await readFlagFile("--sftp-host-key", key);
  return defined({ S3Region: s3Region, SFTPHostKeys: keys === undefined ? undefined : [keys] });
}

async function setRepository(
  session: Session,
  location: string | undefined,
  options: SetOptions,
): Promise<void> {
  const { swarmInterval, swarmKeepDays } = options;
  const changes = {
    Location: location,
    PasswordSecret: options.passwordSecret,
    S3AccessKeySecret: options.s3AccessKeySecret,
    S3SecretKeySecret: options.s3SecretKeySecret,
    S3CASecret: options.s3CaSecret,
    SFTPKeySecret: options.sftpKeySecret,
    ...(await serverFields(options)),
    SwarmInterval:
      swarmInterval === undefined ? undefined : parseDuration("--swarm-interval", swarmInterval),
    SwarmKeepDays:
      swarmKeepDays === undefined ? undefined : parseCount("--swarm-keep-days", swarmKeepDays),
  };
  const current = location === undefined ? (await session.client.repository.inspect()).Spec : {};
  const { Created } = await session.client.repository.set(
    { ...current, ...defined(changes) },
    { onWarning: session.warn },
  );
  session.print(
    Created
      ? "Created the repository. Keep its password outside the swarm: no restore works without it."
      : "The repository is set.",
  );
  // Do not wait for the images: their first upload can take hours.
  await backUp(session, { awaitsImages: false }).catch((cause: unknown) => {
    throw new ClusterError("UNAVAILABLE", `the repository is set, but ${errorMessage(cause)}`, {
      cause,
    });
  });
  await printAddedBackups(session);
}

async function backUp(
  session: Session,
  { awaitsImages }: { awaitsImages: boolean },
): Promise<void> {
  const { LastBackup, Images } = await session.client.repository.backUp({ images: awaitsImages });
  session.print(`Saved the swarm as snapshot ${LastBackup && shortBackupId(LastBackup.Snapshot)}.`);
  if (!awaitsImages && Images.Saved < Images.Needed)
    session.print(
      "Its images follow in the background; `skep swarm repository backup` waits for them.",
    );
  for (const error of Images.Errors) session.warn(escapeControl(error));
}

async function show(session: Session, { json }: { json?: boolean }): Promise<void> {
  const repository = await session.client.repository.inspect();
  if (json === true) return session.print(JSON.stringify(repository, undefined, 4));
  const { Spec: spec, LastBackup: last, Images: images } = repository;
  const minutes = (spec.SwarmInterval ?? 0) / 60e9;
  const age = formatAge(session.now() - parseTime(last?.Time));
  session.print(
    formatSummary([
      ["Location", spec.Location],
      ["ID", repository.ID.slice(0, 10)],
      ["Snapshots' host", repository.Host],
      ["S3 region", spec.S3Region],
      ...(spec.SFTPHostKeys ?? []).map((key) => ["SFTP host key", key] as const),
      ["Reading failed", repository.ListError],
      ["Last check", repository.Check && repositoryCheckText(repository.Check, session.now())],
      ["Pruning failed", repository.PruneError],
      [
        "Secrets",
        [
          ["Password", spec.PasswordSecret],
          ["S3 access key", spec.S3AccessKeySecret],
          ["S3 secret key", spec.S3SecretKeySecret],
          ["S3 root certificate", spec.S3CASecret],
          ["SFTP key", spec.SFTPKeySecret],
        ],
      ],
      [
        "Backups of the swarm",
        [
          ["Interval", minutes % 60 === 0 ? `${minutes / 60}h` : `${minutes}m`],
          ["Days kept", spec.SwarmKeepDays],
          ["Last", last === undefined ? "none" : `${shortBackupId(last.Snapshot)}, ${age}`],
          ["Failed", repository.BackupError],
        ],
      ],
      [
        "Images",
        [
          ["Saved", images && `${images.Saved} of ${images.Needed}`],
          ...(images?.Errors ?? []).map((error) => ["Failed", error] as const),
        ],
      ],
    ]),
  );
  const damage = repository.Check?.Damage;
  if (damage) session.print(`\n${damageText(damage, spec.Location, false)}`);
}
