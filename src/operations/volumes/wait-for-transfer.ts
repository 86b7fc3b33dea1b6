import type { ClusterVolumeJson, TransferStartedJson } from "../../api/wire/cluster-volume.ts";
import { progressLine } from "../../client/text/volume-texts.ts";
import { progressReporter } from "../progress.ts";
import { notice, type OperationSession } from "../session.ts";
import { awaitOutcome } from "../wait/await-outcome.ts";
import type { ChangeState } from "../wait/outcome.ts";
import { waitForRestarts } from "../wait/wait-for-restarts.ts";

/** `failed` is the reason why the transfer did not complete. */
export type TransferOutcome = "waiting" | "done" | { readonly failed: string };

/**
 * Reports progress until the volumes are active on the target node, and resolves with the names of their users. Rejects
 * with the reason if the transfer was rolled back. Ctrl-C stops only the waiting.
 */
export async function waitForTransfer(
  session: OperationSession,
  { TransferID, Volumes }: TransferStartedJson,
  { quiet = false }: { readonly quiet?: boolean } = {},
): Promise<string[]> {
  const showProgress = progressReporter(session);
  let target: string | undefined;
  const observe = async () => {
    const found = await Promise.all(
      Volumes.map((id) => session.client.clusterVolumes.inspect(id, { transfer: TransferID })),
    );
    const volumes = found.flat().filter(({ ID }) => Volumes.includes(ID));
    target ??= volumes.find(({ Transfer }) => Transfer?.ID === TransferID)?.Transfer?.Hostname;
    const state = transferOutcome(TransferID, target, volumes);
    if (typeof state === "string" && !quiet) showProgress(volumes.map(progressLine));
    const change: ChangeState =
      typeof state === "string"
        ? { kind: state === "done" ? "done" : "working" }
        : { kind: "failed", message: state.failed };
    return { change, value: volumes };
  };
  const { outcome, value: volumes } = await awaitOutcome(session, observe);
  if (outcome?.kind === "failed") throw new Error(outcome.message);
  if (outcome !== undefined) return volumes.flatMap(({ Users }) => Users);
  session.emit(
    notice(
      "\nOperation continuing in background.\nUse `skep volume ls --cluster` to check progress.",
    ),
  );
  return [];
}

/** Waits until the services among `users` run again, and warns about those that do not. */
export async function waitForUsers(
  session: OperationSession,
  users: readonly string[],
  options: { readonly quiet?: boolean },
): Promise<void> {
  if (users.length > 0)
    await waitForRestarts(session, ({ Spec }) => users.includes(Spec.Name), options);
}

/** The state of a transfer. `target` is its destination node, known only if a poll saw the transfer in progress. */
export function transferOutcome(
  transferId: string,
  target: string | undefined,
  volumes: readonly ClusterVolumeJson[],
): TransferOutcome {
  if (volumes.some(({ Transfer }) => Transfer?.ID === transferId)) return "waiting";
  for (const { ID, Hostname, Failure, State, Note } of volumes) {
    const unchanged = `volume ${ID} ${Hostname === "" ? "is unchanged" : `stays on ${Hostname}`}`;
    if (Failure?.TransferID === transferId) return { failed: `${unchanged}: ${Failure.Reason}` };
    if (target !== undefined && Hostname !== target) {
      return { failed: `${unchanged}: the transfer to ${target} was cancelled` };
    }
    if (State === "unreachable" || State === "lost") return { failed: Note };
  }
  const isActivating = volumes.some(({ State, Transfer }) => State === "switching" && !Transfer);
  return isActivating ? "waiting" : "done";
}
