import { isIpAndPort } from "../../base/ip.ts";
import type { PeerIdentity } from "../roles.ts";

/** A manager's node id and "host:port". The id is "" until a leader has sent it. */
export interface ManagerAddress {
  readonly nodeId: string;
  readonly address: string;
}

/** What two nodes tell each other during discovery. Its addresses are hints, which the receiver must verify. */
export interface Announcement {
  /** Random for each start of the node. It tells two addresses of one machine from two machines with one certificate. */
  readonly instanceId: string;
  /** Where the sender believes the managers to be. A manager lists itself at its advertised address. */
  readonly managers: readonly ManagerAddress[];
}

/** A node of this cluster that has presented its certificate at `address`. */
export interface Contact extends PeerIdentity {
  readonly address: string;
  /** Undefined if the node does not accept the caller's certificate. */
  readonly announcement?: Announcement | undefined;
}

/** Further entries of a list in an announcement are ignored. */
const entriesMax = 32;
const idLengthMax = 64;

/** Encodes an announcement as one line of JSON. */
export function encodeAnnouncement({ instanceId, managers }: Announcement): string {
  // The previous release rejects a line without `epochs`.
  return `${JSON.stringify({ instanceId, managers: managers.slice(0, entriesMax), epochs: [] })}\n`;
}

/** Returns undefined for a malformed line. Skips malformed entries, and addresses that are not "ip:port". */
export function decodeAnnouncement(line: string): Announcement | undefined {
  try {
    const { instanceId, managers } = JSON.parse(line);
    if (!isId(instanceId) || !Array.isArray(managers)) return undefined;
    return {
      instanceId,
      managers: entriesOf(managers).flatMap(({ nodeId, address }) =>
        isId(nodeId) && typeof address === "string" && isIpAndPort(address)
          ? { nodeId, address }
          : [],
      ),
    };
  } catch {
    return undefined;
  }
}

function entriesOf(list: readonly unknown[]): Partial<Record<string, unknown>>[] {
  return list.slice(0, entriesMax).map(Object);
}

function isId(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= idLengthMax;
}
