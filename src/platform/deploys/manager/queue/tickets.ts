import { ClusterError } from "../../../../base/errors.ts";
import type { DeployTicket } from "../../../../gen/skep/DeployTicket.ts";
import type { QueueDeployRequest } from "../../../../gen/skep/QueueDeployRequest.ts";

/** A client that has not renewed its ticket for this long has gone. */
export const leaseMs = 15_000;
/** After an election, clients may first have to find another manager. */
export const inheritedLeaseMs = 30_000;
export const ticketsMax = { ofStack: 50, ofSwarm: 1_000 };

export interface Place {
  readonly ticket: DeployTicket;
  /** On the leader's monotonic clock. */
  readonly untilMs: number;
  /** Whether its order matters, so that the next leader must know it. */
  readonly isStored: boolean;
}

/**
 * The places of all stacks after a request, oldest first. `isBusy` is whether the requester has to wait for a release.
 * Throws RESOURCE_EXHAUSTED.
 */
export function placesAfter(
  before: readonly Place[],
  { stack, ticket: id, user, isLeaving }: QueueDeployRequest,
  { nowMs, isBusy }: { readonly nowMs: number; readonly isBusy: boolean },
): Place[] {
  const isOwn = ({ ticket }: Place) => ticket.id === id && ticket.stack === stack;
  const isOfStack = ({ ticket }: Place) => ticket.stack === stack;
  const live = before.filter((place) => (isOwn(place) ? !isLeaving : place.untilMs > nowMs));
  if (id === "" || isLeaving) return live;
  const untilMs = nowMs + leaseMs;
  const places = live.some(isOwn)
    ? live.map((place) => (isOwn(place) ? { ...place, untilMs } : place))
    : [...live, { ticket: { id, stack, user }, untilMs, isStored: false }];
  const { length } = places.filter(isOfStack);
  if (length > ticketsMax.ofStack || places.length > ticketsMax.ofSwarm) {
    const text = `too many deploys are waiting for their turn; deploy stack ${stack} again later`;
    throw new ClusterError("RESOURCE_EXHAUSTED", text);
  }
  if (length === 1 && !isBusy) return places;
  return places.map((place) => (isOfStack(place) ? { ...place, isStored: true } : place));
}

/** The users whose tickets of the same stack precede this one. */
export function usersAhead(places: readonly Place[], stack: string, id: string): string[] {
  const tickets = places.map(({ ticket }) => ticket).filter((ticket) => ticket.stack === stack);
  const position = tickets.findIndex((ticket) => ticket.id === id);
  return tickets.slice(0, Math.max(0, position)).map(({ user }) => user);
}
