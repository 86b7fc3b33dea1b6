import { escapeControl } from "../../client/text/escape-control.ts";
import { progressLine } from "../../client/text/volume-texts.ts";
import { nodeRefOf } from "../nodes/node-ref.ts";
import { notice, type OperationSession } from "../session.ts";
import { getVolumes } from "../stacks/volume-calls.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";
import { withUndoHint } from "./undo-hint.ts";
import { waitForTransfer, waitForUsers } from "./wait-for-transfer.ts";

export interface TransferOptions extends WaitChoice {
  readonly copy?: string | undefined;
  readonly empty?: boolean;
  readonly alone?: boolean;
  readonly giveUpHost?: boolean;
}

/**
 * Moves a volume to a node, or makes that node's copy the valid one. With `detach`, resolves with the volumes whose
 * transfer has begun.
 */
export async function transferVolume(
  session: OperationSession,
  verb: "move" | "use",
  name: string,
  node: string,
  options: TransferOptions,
): Promise<readonly string[]> {
  const { copy, empty, alone, giveUpHost } = options;
  let users: string[] = [];
  let pending: readonly string[] = [];
  const transfer = async () => {
    const query = { node: await nodeRefOf(session, node), copy, empty, alone, giveUpHost };
    const started = await session.client.clusterVolumes[verb](name, query);
    if (started.TransferID === "") {
      // No transfer was needed, so just say where the volume is.
      for (const volume of options.quiet ? [] : await getVolumes(session, name))
        session.emit(notice(escapeControl(progressLine(volume))));
    } else if (options.detach) pending = started.Volumes;
    else users = await waitForTransfer(session, started, options);
  };
  await (verb === "use" ? withUndoHint(session, name, options, transfer) : transfer());
  await waitForUsers(session, users, options);
  return pending;
}
