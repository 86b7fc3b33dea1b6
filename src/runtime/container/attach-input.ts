import type { Writable } from "node:stream";
import type { Clock } from "../../base/clock.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { openPacketSocket } from "../packet-socket.ts";
import type { Container } from "./container.ts";

/** Opens the standard input of a container through conmon's attach socket. Its output is read from its log instead. */
export function openAttachInput({ spec, folders }: Container, clock: Clock): Writable {
  if (!spec.openStdin)
    throw failedPrecondition(`container ${spec.id} was created without an open stdin`);
  const input = openPacketSocket(folders.attachSocket, "seqpacket", clock);
  if (input !== undefined) return input;
  throw failedPrecondition("cannot attach to the container's input");
}
