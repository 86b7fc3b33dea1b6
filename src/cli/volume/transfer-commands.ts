import { type Command, Option } from "commander";
import { escapeControl } from "../../client/text/escape-control.ts";
import { giveUpHostHelp } from "../../client/text/volume-texts.ts";
import { nodeRefOf } from "../../operations/nodes/node-ref.ts";
import { getVolumes } from "../../operations/stacks/volume-calls.ts";
import { parseCopy } from "../../operations/volumes/remove-volumes.ts";
import { withUndoHint } from "../../operations/volumes/undo-hint.ts";
import {
  progressLine,
  waitForTransfer,
  waitForUsers,
} from "../../operations/volumes/wait-for-transfer.ts";
import type { OpenSession, Session, WaitFlags } from "../session.ts";

interface TransferOptions extends WaitFlags {
  readonly copy?: string | undefined;
  readonly empty?: boolean;
  readonly alone?: boolean;
  readonly giveUpHost?: boolean;
}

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
        let users: string[] = [];
        const run = async () => {
          users = await transfer(session, verb, name, node, { ...options, copy });
        };
        await (verb === "use" ? withUndoHint(session, name, options, run) : run());
        await waitForUsers(session, users, options);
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

// Resolves with the users of the volumes, if it has waited for a transfer.
async function transfer(
  session: Session,
  verb: "move" | "use",
  name: string,
  node: string,
  options: TransferOptions,
): Promise<string[]> {
  const { copy, empty, alone, giveUpHost } = options;
  const query = { node: await nodeRefOf(session, node), copy, empty, alone, giveUpHost };
  const started = await session.client.clusterVolumes[verb](name, query);
  if (started.TransferID === "") {
    // No transfer was needed, so just show where the volume is.
    if (options.quiet === true) return [];
    for (const volume of await getVolumes(session, name))
      session.print(escapeControl(progressLine(volume)));
  } else if (options.detach === true) session.print(started.Volumes.join("\n"));
  else return await waitForTransfer(session, started, options);
  return [];
}
