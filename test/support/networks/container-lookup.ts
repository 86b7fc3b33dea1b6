import { createSocket } from "node:dgram";
import type { LookupFunction } from "node:net";

const retryMs = 5_000;
const header = Buffer.from("000101000001000000000000", "hex");
/** The end of the name, type A and class IN. */
const trailer = Buffer.from("0000010001", "hex");
/** Where the address begins in a record whose name is a pointer. */
const addressAt = 12;

/**
 * Asks the container's resolver as glibc does: from a new socket, again every 5 s, and never after a refusal. The
 * caller sets the deadline. Node's resolver shares one socket, which overflows when many answers come at once.
 */
export const containerLookup: LookupFunction = (name, _options, done) => {
  const labels = name.split(".").flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]);
  const query = Buffer.concat([header, ...labels, trailer]);
  const socket = createSocket("udp4");
  const ask = () => socket.send(query);
  const timer = setInterval(ask, retryMs);
  const finish = (error: Error | null, address = "") => {
    clearInterval(timer);
    socket.close();
    done(error, address, 4);
  };
  socket.once("error", finish).once("message", (answer) => {
    const address = answer
      .subarray(query.length + addressAt)
      .subarray(0, 4)
      .join(".");
    finish(address === "" ? new Error(`${name} has no address`) : null, address);
  });
  socket.connect(53, "127.0.0.11", ask);
};
