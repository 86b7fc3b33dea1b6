import { createSocket } from "node:dgram";
import { type LookupAddress, lookup } from "node:dns";
import type { LookupFunction } from "node:net";

/**
 * The options for each TCP connection to a host that may be given by name. Node tries the addresses of a name one after
 * the other, and abandons all but the last after 250 ms. A distant host is then never reached if its last address is one
 * of IPv6, for which there is no route. With these options, such addresses are left out, and each of the others has time
 * for a long way and one lost packet.
 */
export const dialOptions = {
  autoSelectFamilyAttemptTimeout: 1500,
  lookup: routable((name, options, callback) => lookup(name, options, callback)),
};

/** Makes a lookup leave out the addresses that this host has no route to, unless that leaves none. */
export function routable(inner: LookupFunction): LookupFunction {
  return (name, options, callback) => {
    inner(name, options, (error, found, family) => {
      if (error || typeof found === "string" || found.length < 2)
        return callback(error, found, family);
      void Promise.all(found.map(hasRoute)).then((routed) => {
        const usable = found.filter((_, index) => routed[index]);
        callback(null, usable.length > 0 ? usable : found);
      });
    });
  };
}

// Connecting a UDP socket sends nothing, and only asks the kernel for a route. The port does not matter.
function hasRoute({ address, family }: LookupAddress): Promise<boolean> {
  const socket = createSocket(family === 6 ? "udp6" : "udp4");
  return new Promise<boolean>((resolve) => {
    socket.on("connect", () => resolve(true)).on("error", () => resolve(false));
    socket.connect(443, address);
  }).finally(() => socket.close());
}
