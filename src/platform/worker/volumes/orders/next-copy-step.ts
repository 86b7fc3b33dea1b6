import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { type Copy, isUnderName } from "../../../../worker/volumes/copies/copy.ts";

/** What decisions need to know of a copy. */
export type CopyInfo = Pick<Copy, "id" | "state" | "isSealed" | "generation">;

export interface CopyStep<C extends CopyInfo> {
  readonly kind: "seal" | "unseal" | "set aside" | "activate" | "discard";
  readonly copy: C;
}

/**
 * Pure: the next step for the copies of one name, given all complete orders with that name. A busy copy is neither moved
 * nor deleted. A home is never set aside or deleted, whatever else the orders say.
 */
export function nextCopyStep<C extends CopyInfo>(
  orders: readonly VolumeOrder[],
  copies: readonly C[],
  isBusy: (copy: C) => boolean,
): CopyStep<C> | undefined {
  const current = copies.find(isUnderName);
  const chosen = copies.find(
    ({ id, state }) =>
      state === "COPY_ASIDE" && orders.some(({ home }) => home?.activate && home.copyId === id),
  );
  if (current?.state === "COPY_ACTIVE") {
    const mustLeave =
      isReplaced(orders, current.id) || (chosen !== undefined && !isHome(orders, current.id));
    if (mustLeave && !isBusy(current)) {
      return { kind: isDiscarded(orders, current.id) ? "discard" : "set aside", copy: current };
    }
    // A copy that must leave is sealed too, so that its containers cannot come back while it waits for the last one.
    const needsSeal = mustLeave || isSentFinally(orders, current.id);
    if (needsSeal !== current.isSealed) {
      return { kind: needsSeal ? "seal" : "unseal", copy: current };
    }
  }
  if (current === undefined && chosen !== undefined && !isBusy(chosen)) {
    return { kind: "activate", copy: chosen };
  }
  const unwanted = copies.find(
    (copy) =>
      !isUnderName(copy) &&
      (isDiscarded(orders, copy.id) || isAbandoned(orders, copy)) &&
      !isBusy(copy),
  );
  return unwanted && { kind: "discard", copy: unwanted };
}

/** Whether the orders say that another copy has taken the place of this one. */
export function isReplaced(orders: readonly VolumeOrder[], id: string): boolean {
  const isSetAside = orders.some(({ setAsideCopyIds }) => setAsideCopyIds.includes(id));
  return (isSetAside && !isHome(orders, id)) || isDiscarded(orders, id);
}

/** Whether the copy is the source of a move in its final stage. */
export function isSentFinally(orders: readonly VolumeOrder[], id: string): boolean {
  return orders.some(({ send }) => send?.stage === "STAGE_FINAL" && send.copyId === id);
}

function isHome(orders: readonly VolumeOrder[], id: string): boolean {
  return orders.some(({ home }) => home?.copyId === id);
}

function isDiscarded(orders: readonly VolumeOrder[], id: string): boolean {
  return orders.some(({ discardCopyIds }) => discardCopyIds.includes(id)) && !isHome(orders, id);
}

function isAbandoned(orders: readonly VolumeOrder[], { id, state }: CopyInfo): boolean {
  const isReceived = orders.some(({ receive }) => receive?.copyId === id);
  return state === "COPY_INCOMING" && !isReceived && !isHome(orders, id);
}
