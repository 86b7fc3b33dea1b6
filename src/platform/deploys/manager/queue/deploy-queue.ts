import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../../../../base/clock.ts";
import type { QueueDeployRequest } from "../../../../gen/skep/QueueDeployRequest.ts";
import type { QueueDeployResponse } from "../../../../gen/skep/QueueDeployResponse.ts";
import { activeReleaseOf, isReleaseInProgress, releasesOf } from "../../../../model/releases.ts";
import type { Store } from "../../../../store/store.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { inheritedLeaseMs, type Place, placesAfter, usersAhead } from "./tickets.ts";

const givenUpMax = 100;

/** The deploy queues of all stacks during one term of a leader. Leases run out when the next client asks. */
export class DeployQueue {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #startedAtMs: number;
  /** The latest tickets that were given up. A renewal that was under way must not take a new place. */
  readonly #givenUp: string[] = [];
  #places: readonly Place[] | undefined;

  constructor({ store, clock }: { readonly store: Store; readonly clock: Clock }) {
    this.#store = store;
    this.#clock = clock;
    this.#startedAtMs = clock.monotonic();
  }

  /** The store must be current. Resolves once the next leader would know the same order. */
  async answer(given: QueueDeployRequest): Promise<QueueDeployResponse> {
    const { stack, ticket } = given;
    const key = `${stack} ${ticket}`;
    const request = { ...given, isLeaving: given.isLeaving || this.#givenUp.includes(key) };
    if (given.isLeaving && this.#givenUp.push(key) > givenUpMax) this.#givenUp.shift();
    const situation = { nowMs: this.#clock.monotonic(), isBusy: Boolean(this.#awaited(request)) };
    this.#places = placesAfter(this.#places ?? this.#inherited(), request, situation);
    if (!this.#isStoredIn(this.#store.view())) await this.#store.update((tx) => this.#write(tx));
    // Both are read now: meanwhile, the previous client may have submitted its release and left.
    const release = this.#awaited(request);
    const releases = releasesOf(this.#store.view(), stack);
    return {
      ahead: usersAhead(this.#places, stack, ticket),
      release: release?.number ?? 0,
      releaseUser: release?.origin?.user ?? "",
      isTransient: release?.isTransient ?? false,
      endedRelease: releases.find((other) => !isReleaseInProgress(other))?.number ?? 0,
    };
  }

  async leave(stack: string, ticket: string): Promise<void> {
    await this.answer({ stack, ticket, user: "", isLeaving: true, waitsForTransient: false });
  }

  #awaited({ stack, waitsForTransient }: QueueDeployRequest) {
    const release = activeReleaseOf(this.#store.view(), stack);
    return release?.isTransient && !waitsForTransient ? undefined : release;
  }

  #inherited(): Place[] {
    const untilMs = this.#startedAtMs + inheritedLeaseMs;
    return storedTickets(this.#store.view()).map((ticket) => ({ ticket, untilMs, isStored: true }));
  }

  #toStore() {
    return (this.#places ?? []).filter(({ isStored }) => isStored).map(({ ticket }) => ticket);
  }

  #isStoredIn(view: StoreView): boolean {
    return isDeepStrictEqual(storedTickets(view), this.#toStore());
  }

  #write(tx: Transaction): void {
    const stored = tx.cluster();
    if (stored === undefined || this.#isStoredIn(tx)) return;
    const [{ deployTickets: _before, ...cluster }, list] = [stored, this.#toStore()];
    tx.update("cluster", list.length > 0 ? { ...cluster, deployTickets: { list } } : cluster);
  }
}

function storedTickets(view: StoreView) {
  return view.cluster()?.deployTickets?.list ?? [];
}
