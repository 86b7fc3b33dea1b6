import { createSocket } from "node:dgram";
import { Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { splitHostPort } from "../../base/ip.ts";
import { socketInNamespace } from "../../base/kernel/namespace-socket.ts";
import { messagesOf } from "../tcp-connection.ts";
import { withLength } from "../wire.ts";

export type Transport = "udp" | "tcp";

/** A socket that is connected to one upstream server. */
export interface Channel {
  send(packet: Buffer): void;
  /** Does nothing over TCP, which retransmits by itself. */
  resend(packet: Buffer): void;
  /** Idempotent. No handler is called afterwards. */
  close(): void;
}

/** The handlers are never called synchronously. */
export interface ChannelHandlers {
  readonly onPacket: (packet: Buffer) => void;
  readonly onError: () => void;
}

/** Connects to "address" or "address:port". Never throws. */
export type OpenChannel = (
  server: string,
  transport: Transport,
  handlers: ChannelHandlers,
) => Channel;

interface Target {
  readonly host: string;
  readonly port: number;
  readonly family: 4 | 6;
  /** An unbound socket of another network namespace. */
  readonly fd: number | undefined;
}

const messageBytesMax = 65_535;

/** Opens channels in the network namespace at this path, or else in the host's. */
export function channelsIn(namespacePath?: string): OpenChannel {
  return (server, transport, { onPacket, onError }) => {
    let isOpen = true;
    const handlers = {
      onPacket: (packet: Buffer) => isOpen && onPacket(packet),
      onError: () => queueMicrotask(() => isOpen && onError()),
    };
    let channel: Channel | undefined;
    try {
      const { host, port } = splitHostPort(server, 53);
      const family = host.includes(":") ? 6 : 4;
      const fd =
        namespacePath === undefined
          ? undefined
          : socketInNamespace(namespacePath, transport, family);
      const open = transport === "udp" ? openUdp : openTcp;
      channel = open({ host: withInterfaceName(host), port, family, fd }, handlers);
    } catch {
      // The sandbox is gone, or this process has no file descriptor left.
      handlers.onError();
    }
    return {
      send: (packet) => channel?.send(packet),
      resend: (packet) => channel?.resend(packet),
      close() {
        isOpen = false;
        channel?.close();
        channel = undefined;
      },
    };
  };
}

function openUdp({ host, port, family, fd }: Target, handlers: ChannelHandlers): Channel {
  // With a synchronous lookup, `connect` has either succeeded or failed when it returns.
  const socket = createSocket({
    type: `udp${family}`,
    lookup: (ip, _options, done) => done(null, ip, family),
  });
  socket.on("error", handlers.onError).on("message", handlers.onPacket);
  if (fd !== undefined) socket.bind({ fd });
  // On a connected socket the kernel accepts only packets of this server.
  socket.connect(port, host);
  const send = (packet: Buffer) => {
    try {
      socket.send(packet, (error) => error && handlers.onError());
    } catch {
      handlers.onError(); // The socket is not connected.
    }
  };
  return { send, resend: send, close: () => socket.close() };
}

function openTcp({ host, port, fd }: Target, { onPacket, onError }: ChannelHandlers): Channel {
  const socket = new Socket(fd === undefined ? {} : { fd }).connect({ host, port });
  socket.on("error", () => {});
  const read = async () => {
    for await (const message of messagesOf(socket, messageBytesMax)) onPacket(message);
  };
  read().then(onError, onError);
  return {
    send: (packet) => socket.write(withLength(packet)),
    resend: () => {},
    close: () => socket.destroy(),
  };
}

// A resolv.conf may give the zone of a link-local address as an interface index, but Node accepts only a name.
function withInterfaceName(host: string): string {
  const [ip, zone = ""] = host.split("%");
  if (!/^\d+$/.test(zone)) return host;
  const found = Object.entries(networkInterfaces()).find(([, addresses]) =>
    addresses?.some(({ scopeid }) => scopeid === Number(zone)),
  );
  return found === undefined ? host : `${ip}%${found[0]}`;
}
