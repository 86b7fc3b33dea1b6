import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { type Copy, isActiveOrExternal } from "../../../../worker/volumes/copies/copy.ts";

/** The fields of a volume copy that planning needs. */
export type CopyInfo = Pick<Copy, "id" | "state" | "isSealed" | "generation">;

export interface CopyStep<C extends CopyInfo> {
  /** Sealing stops new containers from starting with a copy. A copy that is set aside is retained but not mountable. */
  readonly kind: "seal" | "unseal" | "set aside" | "activate" | "discard";
  readonly copy: C;
}

/**
 * The next step for this node's copies of one volume name, given all commands for that name. A busy copy is never moved
 * or deleted. The home copy (the one valid copy) is never set aside or deleted, whatever other commands say.
 */
export function nextCopyStep<C extends CopyInfo>(
  commands: readonly VolumeOrder[],
  copies: readonly C[],
  isBusy: (copy: C) => boolean,
): CopyStep<C> | undefined {
  const current = copies.find(isActiveOrExternal);
  const chosen = copies.find(
    ({ id, state }) =>
      state === "COPY_ASIDE" && commands.some(({ home }) => home?.activate && home.copyId === id),
  );
  if (current?.state === "COPY_ACTIVE") {
    const mustRetire =
      isReplaced(commands, current.id) || (chosen !== undefined && !isHome(commands, current.id));
    if (mustRetire && !isBusy(current)) {
      return { kind: isDiscarded(commands, current.id) ? "discard" : "set aside", copy: current };
    }
    // Also seal a copy that is being retired, so that no container restarts while waiting for the last one to stop.
    const needsSeal = mustRetire || isInFinalSend(commands, current.id);
    if (needsSeal !== current.isSealed) {
      return { kind: needsSeal ? "seal" : "unseal", copy: current };
    }
  }
  if (current === undefined && chosen !== undefined && !isBusy(chosen)) {
    return { kind: "activate", copy: chosen };
  }
  const unwanted = copies.find(
    (copy) =>
      !isActiveOrExternal(copy) &&
      (isDiscarded(commands, copy.id) || isAbandoned(commands, copy)) &&
      !isBusy(copy),
  );
  return unwanted && { kind: "discard", copy: unwanted };
}

/** Whether the commands say that another copy has replaced the copy `id`. */
export function isReplaced(commands: readonly VolumeOrder[], id: string): boolean {
  const isSetAside = commands.some(({ setAsideCopyIds }) => setAsideCopyIds.includes(id));
  return (isSetAside && !isHome(commands, id)) || isDiscarded(commands, id);
}

/** Whether the copy is the source of a move in its final stage. */
export function isInFinalSend(commands: readonly VolumeOrder[], id: string): boolean {
  return commands.some(({ send }) => send?.stage === "STAGE_FINAL" && send.copyId === id);
}

function isHome(commands: readonly VolumeOrder[], id: string): boolean {
  return commands.some(({ home }) => home?.copyId === id);
}

function isDiscarded(commands: readonly VolumeOrder[], id: string): boolean {
  return (
    commands.some(({ discardCopyIds }) => discardCopyIds.includes(id)) && !isHome(commands, id)
  );
}

function isAbandoned(commands: readonly VolumeOrder[], { id, state }: CopyInfo): boolean {
  const isReceived = commands.some(({ receive }) => receive?.copyId === id);
  return state === "COPY_INCOMING" && !isReceived && !isHome(commands, id);
}
