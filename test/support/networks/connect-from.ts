import { Socket } from "node:net";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";

/** Opens a TCP connection from the network namespace at `path`. */
export function connectFrom(path: string, ip: string, port: number, sourcePort = 0): Socket {
  const fd = bindInNamespace(path, "tcp", "0.0.0.0", sourcePort);
  // Without `manualStart`, which Node's types lack, it would read from the socket before that is connected.
  const options = { fd, manualStart: true };
  return new Socket(options).connect(port, ip);
}
