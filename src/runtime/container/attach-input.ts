import type { Writable } from "node:stream";
import type { Clock } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import { openPacketSocket } from "../packet-socket.ts";

/** Opens the standard input of a container through conmon's attach socket. Its output is read from its log instead. */
export function openAttachInput(socketPath: string, clock: Clock): Writable {
  const input = openPacketSocket(socketPath, "seqpacket", clock);
  if (input !== undefined) return input;
  throw new ClusterError("FAILED_PRECONDITION", "cannot attach to the container's input");
}
