import type { TransferStage } from "../../../../gen/skep/TransferStage.ts";
import type { IncomingCopy } from "./incoming-copy.ts";
import { type ReceiveMoveDeps, receiveMove } from "./receive-move.ts";

/**
 * Fills a copy from a set-aside copy on any node. Nothing writes to that source, so both stages of a move run in one go:
 * the first has the longer timeouts that the bulk of the data needs, and the final one makes the copy exact.
 */
export async function receiveClone(incoming: IncomingCopy, deps: ReceiveMoveDeps): Promise<void> {
  const converged = new AbortController();
  const runStage = (stage: TransferStage, signal: AbortSignal) =>
    receiveMove(
      { ...incoming, receive: { ...incoming.receive, stage }, signal },
      () => converged.abort(),
      deps,
    );
  await runStage("STAGE_COPYING", AbortSignal.any([incoming.signal, converged.signal])).catch(
    (error) => {
      if (!converged.signal.aborted) throw error;
    },
  );
  await runStage("STAGE_FINAL", incoming.signal);
}
