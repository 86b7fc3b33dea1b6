import { createSocket } from "node:dgram";
import { readFileSync } from "node:fs";
import { connect, isIP, isIPv6 } from "node:net";
import { Writable } from "node:stream";
import { connect as connectTls } from "node:tls";
import type { Clock } from "../../../base/clock.ts";
import { dialOptions } from "../../../base/dial-options.ts";
import type { SyslogSettings } from "../../../model/containers/syslog-settings.ts";
import { openPacketSocket } from "../../container/packet-socket.ts";

/** Begins to connect to a syslog server. Each write is one message, and fails if the connection does. */
export function connectSyslog(
  { address, tlsFiles, verifiesServer }: SyslogSettings,
  clock: Clock,
): Writable {
  if (address.protocol === "unix") {
    return openPacketSocket(address.path, "datagram", clock) ?? connect(address.path).resume();
  }
  const { protocol, host, port } = address;
  if (protocol === "udp") return openUdp(host, port);
  // The sockets are read, so that they notice when the server closes them.
  if (protocol === "tcp") return connect({ ...dialOptions, host, port }).resume();
  const [ca, cert, key] = [tlsFiles.ca, tlsFiles.cert, tlsFiles.key].map((path) =>
    path ? readFileSync(path) : undefined,
  );
  const name = isIP(host) === 0 ? { servername: host } : {};
  return connectTls({
    ...dialOptions,
    host,
    port,
    ...name,
    ca,
    cert,
    key,
    rejectUnauthorized: verifiesServer,
  }).resume();
}

function openUdp(host: string, port: number): Writable {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  const stream = new Writable({
    construct: (done) => socket.connect(port, host, done),
    write: (message: Buffer, _encoding, done) => socket.send(message, done),
    destroy: (error, done) => void socket.close(() => done(error)),
  });
  socket.on("error", (error) => stream.destroy(error));
  return stream;
}
