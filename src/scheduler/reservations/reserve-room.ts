import type { Clock } from "../../base/clock.ts";
import type { Store } from "../../store/store.ts";
import { type FindRestores, planReservations } from "./place-restores.ts";

/** The first step of a scheduling pass: brings the stored reservations up to date. */
export function reserveRoom(
  { store, clock }: { readonly store: Store; readonly clock: Clock },
  findRestores: FindRestores = () => [],
): () => Promise<void> {
  return () => {
    const [view, nowMs] = [store.view(), clock.now()];
    return store.batch(planReservations(view, findRestores(view, nowMs), nowMs));
  };
}
