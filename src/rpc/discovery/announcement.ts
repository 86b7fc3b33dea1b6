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
  /** The last index of a manager's Raft log; 0 on a worker. */
  readonly logIndex: number;
}

/** A node of this cluster that has presented its certificate at `address`. */
export interface Contact extends PeerIdentity {
  readonly address: string;
  /** Undefined if the node runs an older version, or does not accept the caller's certificate. */
  readonly announcement?: Announcement | undefined;
}

/** Further managers in an announcement are ignored. */
const managersMax = 32;
const idLengthMax = 64;

/** Encodes an announcement as one line of JSON. */
export function encodeAnnouncement({ instanceId, managers, logIndex }: Announcement): string {
  return `${JSON.stringify({ instanceId, logIndex, managers: managers.slice(0, managersMax) })}\n`;
}

/** Returns undefined for a malformed line, and skips entries that are not a node id with an "ip:port". */
export function decodeAnnouncement(line: string): Announcement | undefined {
  try {
    const { instanceId, managers, logIndex } = JSON.parse(line);
    if (!isId(instanceId) || !Array.isArray(managers) || !Number.isSafeInteger(logIndex))
      return undefined;
    const valid = managers.slice(0, managersMax).filter(isManagerAddress);
    return {
      instanceId,
      logIndex,
      managers: valid.map(({ nodeId, address }) => ({ nodeId, address })),
    };
  } catch {
    return undefined;
  }
}

function isManagerAddress(entry: Partial<Record<string, unknown>> | null): boolean {
  const { nodeId, address } = entry ?? {};
  return isId(nodeId) && typeof address === "string" && isIpAndPort(address);
}

function isId(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= idLengthMax;
}
