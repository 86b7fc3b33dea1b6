import { createReadStream } from "node:fs";
import type { Command } from "commander";
import { backupKeyHeader, type RestoredSwarmJson } from "../../api/wire/swarm-backup.ts";
import type {
  RepositoryAccessJson,
  RepositoryRestoreJson,
} from "../../api/wire/swarm-repository.ts";
import { decodeLeniently } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { checkFlagFile, readFlagBytes } from "../../base/flag-file.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatTable } from "../../client/text/table.ts";
import { shortBackupId } from "../../client/text/units.ts";
import { invalid } from "../../project/values/values.ts";
import { readSecret } from "../input/read-secret.ts";
import type { OpenSession, Session } from "../session.ts";
import { printEvenIfIncomplete } from "../volume/incomplete-listing.ts";
import { refuseRestoreOfLiveSwarm } from "./second-swarm.ts";
import { addServerFlags, type ServerOptions, serverFields } from "./swarm-repository.ts";

export const dataPathHelp = "address for the traffic between containers: ip|interface";
export const advertiseHelp = "address at which other nodes reach this one: ip|interface[:port]";

/** The flags of `swarm init`, `join` and `restore` for the addresses of the node. */
export interface AddressFlags {
  advertiseAddr?: string;
  listenAddr: string;
  dataPathAddr?: string;
}

export function addressFields({ listenAddr, advertiseAddr = "", dataPathAddr = "" }: AddressFlags) {
  return { ListenAddr: listenAddr, AdvertiseAddr: advertiseAddr, DataPathAddr: dataPathAddr };
}

interface RestoreOptions extends ServerOptions, AddressFlags {
  keyFile?: string;
  removeOldNodes?: boolean;
  repository?: string;
  passwordFile?: string;
  s3AccessKeyFile?: string;
  s3SecretKeyFile?: string;
  s3CaFile?: string;
  sftpKeyFile?: string;
  snapshot?: string;
  list?: boolean;
}

/** Matches the names of the options that apply only with --repository. */
const repositoryOptions = /^(password|s3|sftp|snapshot|list$)/;

/** Adds `skep swarm restore`, from a file or from a repository. */
export function addRestoreCommand(swarm: Command, open: OpenSession): void {
  const command = swarm
    .command("restore")
    .description("Restore a swarm from a backup, with this node as its only manager")
    .argument("[file]", 'file of "skep swarm backup"')
    .option("--key-file <file>", "file with the key of the backup (default: ask for the key)")
    .option("--advertise-addr <address>", advertiseHelp)
    .option("--listen-addr <address>", "address to listen on: ip|interface[:port]", "0.0.0.0:2377")
    .option("--data-path-addr <address>", dataPathHelp)
    .option("--remove-old-nodes", "remove all nodes of the backup, because their hosts are gone")
    .option("--repository <location>", "restore from this restic repository instead of a file")
    .option("--list", "only list the backups of swarms in the repository")
    .option("--snapshot <id>", "backup in the repository (default: the latest)")
    .option("--password-file <file>", "file with the repository's password (default: ask for it)")
    .option("--s3-access-key-file <file>", "file with the id of the S3 access key")
    .option("--s3-secret-key-file <file>", "file with the S3 secret key")
    .option("--s3-ca-file <file>", "file with the root certificate of a private S3 server")
    .option("--sftp-key-file <file>", "file with the private key of the SFTP user");
  addServerFlags(command).action(async (file: string | undefined, options: RestoreOptions) => {
    const isForFile = options.repository === undefined;
    const hasForeignFlags = isForFile
      ? Object.keys(options).some((name) => repositoryOptions.test(name))
      : options.keyFile !== undefined;
    const hasOneSource = isForFile ? file !== undefined : file === undefined;
    if (hasForeignFlags || !hasOneSource) {
      throw invalidArgument(
        "give either a file and its key, or --repository and its password and keys",
      );
    }
    const session = open();
    if (options.list === true) return await list(session, options);
    await refuseRestoreOfLiveSwarm(session);
    const restored = await (file === undefined
      ? restoreFromRepository(session, options)
      : restoreFromFile(session, file, options));
    await finish(session, restored, options);
  });
}

async function restoreFromFile(
  session: Session,
  file: string,
  options: RestoreOptions,
): Promise<RestoredSwarmJson> {
  await checkFlagFile("<file>", file, "read");
  const key =
    options.keyFile === undefined
      ? await readSecret("Please enter the backup's key: ")
      : decodeLeniently(await readFlagBytes("--key-file", options.keyFile));
  // The key is sent as a header, which must be printable ASCII. The daemon checks the key itself.
  if (!/^[ -~]+$/.test(key.trim())) {
    throw invalid("--key-file", options.keyFile ?? "", "a file with the key of the backup");
  }
  return await session.client.swarm.restore({
    advertiseAddr: options.advertiseAddr ?? "",
    listenAddr: options.listenAddr,
    dataPathAddr: options.dataPathAddr ?? "",
    headers: { [backupKeyHeader]: key.trim(), "Content-Type": "application/octet-stream" },
    upload: createReadStream(file),
  });
}

async function restoreFromRepository(
  session: Session,
  options: RestoreOptions,
): Promise<RestoredSwarmJson> {
  const body: RepositoryRestoreJson = {
    ...(await readRepositoryAccess(options)),
    Snapshot: options.snapshot ?? "",
    ...addressFields(options),
  };
  return await session.client.repository.restore(body, { onWarning: session.warn });
}

async function list(session: Session, options: RestoreOptions): Promise<void> {
  const body = await readRepositoryAccess(options);
  await printEvenIfIncomplete(async (partial) => {
    const saved = await session.client.repository.list(body, { partial });
    const rows = saved.map((swarm) => [
      shortBackupId(swarm.Snapshot),
      swarm.Time,
      swarm.Manager,
      swarm.Host,
    ]);
    session.print(formatTable(["SNAPSHOT", "TIME", "MANAGER", "HOST"], rows));
  });
}

async function readRepositoryAccess(options: RestoreOptions): Promise<RepositoryAccessJson> {
  const read = async (flag: string, file: string | undefined): Promise<string> =>
    file === undefined ? "" : (await readFlagBytes(flag, file)).toString("base64");
  const keys = {
    S3AccessKey: await read("--s3-access-key-file", options.s3AccessKeyFile),
    S3SecretKey: await read("--s3-secret-key-file", options.s3SecretKeyFile),
    S3CA: await read("--s3-ca-file", options.s3CaFile),
    SFTPKey: await read("--sftp-key-file", options.sftpKeyFile),
    ...(await serverFields(options)),
  };
  const password =
    options.passwordFile === undefined
      ? Buffer.from(await readSecret("Please enter the repository's password: ")).toString("base64")
      : await read("--password-file", options.passwordFile);
  return { Location: options.repository ?? "", Password: password, ...keys };
}

async function finish(
  session: Session,
  restored: RestoredSwarmJson,
  options: RestoreOptions,
): Promise<void> {
  session.print(`Cluster ${restored.ClusterID} is restored as of ${restored.BackupCreatedAt}.`);
  session.print(`This node (${restored.NodeID}) is its one manager now.\n`);
  if (options.removeOldNodes === true) await removeOldNodes(session, restored.NodeID);
  else {
    session.print(
      [
        "Workers that know this address reconnect automatically. On each of the others, run",
        '"skep swarm reconnect" with this address; their containers keep running.',
        'On each former manager, run "skep swarm leave --force" and join the swarm again. Then',
        'remove its old entry with "skep node rm".',
      ].join("\n"),
    );
  }
  if (options.repository !== undefined) {
    session.print(
      'Tasks whose volumes were on lost nodes wait until you run "skep volume restore --all".',
    );
  }
  // The swarm is restored, so a failure to list them must not fail the command.
  const addresses = await session.client.addresses.list().catch(() => []);
  for (const { Address, Problem } of addresses)
    if (Problem) session.warn(`address ${Address}: ${Problem}`);
  const listed = await session.client.swarm.problems().catch(() => undefined);
  for (const { Kind, Text } of listed?.Problems ?? []) if (Kind === "held") session.warn(Text);
  const { Spec } = await session.client.swarm.inspect();
  if (Spec.EncryptionConfig?.AutoLockManagers === true) {
    session.warn(
      'autolock is on. Get the key with "skep swarm unlock-key" before this manager restarts.',
    );
  }
}

async function removeOldNodes(session: Session, ownId: string): Promise<void> {
  const nodes = await session.client.nodes.list();
  for (const { ID, Description, Spec } of nodes.filter((node) => node.ID !== ownId)) {
    await session.client.nodes.remove(ID, { force: 1 });
    const labels = Object.entries(Spec.Labels ?? {}).map((pair) => pair.join("="));
    const labelsNote = labels.length === 0 ? "" : `, which had the labels ${labels.join(" ")}`;
    session.print(escapeControl(`Removed node ${Description?.Hostname ?? ID}${labelsNote}.`));
  }
  session.print('\nJoin the other hosts with the commands of "skep swarm join-token".');
}
