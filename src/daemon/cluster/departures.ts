import type { Departure } from "../../rpc/discovery/announcement.ts";
import type { MemberState } from "../state/member-file.ts";

/** Earlier departures are forgotten. A worker that has missed that many needs `swarm reconnect`. */
const departuresMax = 8;

/** The stored departures after a manager has left its advertised address. Without `logIndex`, see `departuresOf`. */
export function withDeparture(
  { departures = [], advertiseAddress: address }: MemberState,
  logIndex?: number,
): NonNullable<MemberState["departures"]> {
  const others = departures.filter((departure) => departure.address !== address);
  return [...others, logIndex === undefined ? { address } : { address, logIndex }].slice(
    -departuresMax,
  );
}

/** A departure without an index happened before Raft started, so the log ended at `bootIndex`. */
export function departuresOf({ departures = [] }: MemberState, bootIndex: number): Departure[] {
  return departures.map(({ address, logIndex = bootIndex }) => ({ address, logIndex }));
}
