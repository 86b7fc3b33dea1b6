import type { Command } from "commander";
import { giveUpHostHelp } from "../../client/text/volume-texts.ts";
import { backUpVolume } from "../../operations/volumes/back-up-volume.ts";
import type { OpenSession, WaitFlags } from "../session.ts";
import { formatHelp } from "../text/list.ts";
import { fetchPath } from "./fetch-path.ts";
import { forgetBackups } from "./forget-backups.ts";
import { type ListBackupsOptions, listBackups } from "./list-backups.ts";
import { type RestoreFlags, restoreVolumes } from "./restore-command.ts";
import { type VerifyOptions, verifyVolume } from "./verify-volume.ts";

const atHelp = "a backup's ID, or the last one up to a time, a date or an age";

/** Adds `skep volume backup`, `backups`, `restore`, `forget`, `fetch` and `verify`, which docker does not have. */
export function addBackupCommands(volume: Command, open: OpenSession): void {
  volume
    .command("backup")
    .description(
      "Save a point-in-time backup of a service's volume to the repository; its tasks pause briefly",
    )
    .argument("<volume>")
    .option("-d, --detach", "do not wait for the result")
    .option("-q, --quiet", "print only the backup's ID")
    .action(async (name: string, options: WaitFlags) => {
      const session = open();
      const id = await backUpVolume(session, name, options);
      if (options.detach) session.print(name);
      else if (options.quiet && id !== undefined) session.print(id);
    });
  volume
    .command("backups")
    .description("List the backups of one volume or of all, oldest first")
    .argument("[volume]")
    .option("-a, --all", "also those that other swarms have made in this repository")
    .option("-q, --quiet", "print only the IDs")
    .option("--format <format>", formatHelp)
    .action((name: string | undefined, options: ListBackupsOptions) =>
      listBackups(open(), name, options),
    );
  volume
    .command("restore")
    .description(
      "Return a volume to a backup and restart its tasks; the present data stays as a stale copy",
    )
    .argument("[volume]")
    .option("--all", "restore every volume whose node or data is gone, databases first")
    .option("--allow-metadata-loss", "succeed even if ACLs, attributes or links cannot be restored")
    .option("--alone", "leave the other volumes that its task writes as they are")
    .option("--at <time|id>", atHelp)
    .option("--copy <id>", "with --into: take the data from this stale copy, not from a backup")
    .option("--give-up-host", giveUpHostHelp)
    .option(
      "--ignore-unreadable",
      "choose among the readable backups, although a later one may exist",
    )
    .option("--into <volume>", "restore into this volume instead, which may be a new one")
    .option(
      "--node <node>",
      "where to restore it (default: its node if that is up, or one that fits)",
    )
    .option("-y, --yes", "do not ask for confirmation")
    .option("-d, --detach", "do not wait for the result")
    .option("-q, --quiet", "do not show progress")
    .action((name: string | undefined, options: RestoreFlags) =>
      restoreVolumes(open(), name, options),
    );
  volume
    .command("forget")
    .description("Delete all backups of a volume that has been deleted")
    .argument("<volume>")
    .option("-y, --yes", "delete them; without it, they are only counted")
    .action((name: string, options: { yes?: boolean }) => forgetBackups(open(), name, options));
  addReadingCommands(volume, open);
}

function addReadingCommands(volume: Command, open: OpenSession): void {
  volume
    .command("fetch")
    .description("Copy one file or folder of a backup to this machine; the volume stays as it is")
    .argument("<volume>")
    .argument("<path>", "from the top of the volume")
    .argument("[destination]", 'a new name, a folder, or "-" for standard output', ".")
    .option("--at <time|id>", atHelp)
    .action((name: string, path: string, destination: string, options: { at?: string }) =>
      fetchPath(open(), { ...options, volume: name, path, destination }),
    );
  volume
    .command("verify")
    .description("Restore a backup beside its volume, compare the two, and record the date")
    .argument("<volume>")
    .option("--at <time|id>", atHelp)
    .option("-d, --detach", "do not wait for the result")
    .option("-q, --quiet", "print only errors")
    .action((name: string, options: VerifyOptions) => verifyVolume(open(), name, options));
}
