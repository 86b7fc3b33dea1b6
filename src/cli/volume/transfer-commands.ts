import { type Command, Option } from "commander";
import { giveUpHostHelp } from "../../client/text/volume-texts.ts";
import { type TransferOptions, transferVolume } from "../../operations/volumes/transfer-volume.ts";
import type { OpenSession } from "../session.ts";
import { parseCopy } from "./remove-volumes.ts";

/** Adds `skep volume move` and `skep volume use`, which docker does not have. */
export function addTransferCommands(volume: Command, open: OpenSession): void {
  const add = (verb: "move" | "use", description: string): Command =>
    volume
      .command(verb)
      .description(description)
      .argument("<volume>")
      .argument("<node>")
      .option("-d, --detach", "do not wait for the result")
      .option("-q, --quiet", "do not show progress")
      .action(async (name: string, node: string, options: TransferOptions) => {
        const [session, copy] = [open(), parseCopy(options.copy)];
        const pending = await transferVolume(session, verb, name, node, { ...options, copy });
        if (pending.length > 0) session.print(pending.join("\n"));
      });
  add(
    "move",
    "Move a service's volume and its tasks to another node; name its current node to cancel a move",
  );
  add(
    "use",
    "Choose which copy of a service's volume is the valid one; the present one is not deleted",
  )
    .option("--copy <id>", "the copy, if the node has several")
    .option("--alone", "do not bring back the copies of other volumes that were replaced with it")
    .option("--give-up-host", giveUpHostHelp)
    .addOption(new Option("--empty", "start again with a new, empty copy").conflicts("copy"));
}
