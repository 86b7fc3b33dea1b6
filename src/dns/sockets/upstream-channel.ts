import { createSocket } from "node:dgram";
import { Socket } from "node:net";
import { errnoCode } from "../../base/errors.ts";
import { splitHostPort } from "../../base/ip.ts";
import { socketInNamespace } from "../../base/kernel/namespace-socket.ts";
import { bindToInterface, setSocketOption } from "../../base/kernel/socket-options.ts";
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
  /** The channel is closed by then. */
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
  /** An unbound socket. */
  readonly fd: number;
}

const messageBytesMax = 65_535;

/** Opens channels in the network namespace at this path, or else in the host's. */
export function channelsIn(namespacePath?: string): OpenChannel {
  return (server, transport, { onPacket, onError }) => {
    let isOpen = true;
    let channel: Channel | undefined;
    const close = () => {
      isOpen = false;
      channel?.close();
      channel = undefined;
    };
    const handlers = {
      onPacket: (packet: Buffer) => isOpen && onPacket(packet),
      onError: () =>
        queueMicrotask(() => {
          if (!isOpen) return;
          // Node never reads a socket's error queue, so an open socket would wake the event loop without end.
          close();
          onError();
        }),
    };
    try {
      const { host, port } = splitHostPort(server, 53);
      const [ip = "", zone] = host.split("%");
      const family = ip.includes(":") ? 6 : 4;
      const fd = socketInNamespace(namespacePath, transport, family);
      // Node would look for the zone among the host's interfaces, and only by name.
      if (zone !== undefined && /^fe[89ab].:/i.test(ip)) bindToInterface(fd, zone);
      const open = transport === "udp" ? openUdp : openTcp;
      channel = open({ host: ip, port, family, fd }, handlers);
    } catch {
      // The sandbox is gone, or this process has no file descriptor left.
      handlers.onError();
    }
    return {
      send: (packet) => channel?.send(packet),
      resend: (packet) => channel?.resend(packet),
      close,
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
  socket.bind({ fd });
  // libuv has just turned this on. The kernel could then give two sockets the same port, and one would get no response.
  setSocketOption(fd, "SO_REUSEADDR", 0);
  // Otherwise the kernel does not report "host unreachable" or "network unreachable".
  setSocketOption(fd, family === 4 ? "IP_RECVERR" : "IPV6_RECVERR", 1);
  // On a connected socket the kernel accepts only packets of this server.
  socket.connect(port, host);
  const send = (packet: Buffer) => {
    try {
      // ENOBUFS only means that a full queue has dropped the packet.
      socket.send(packet, (error) => error && errnoCode(error) !== "ENOBUFS" && handlers.onError());
    } catch {
      handlers.onError(); // The socket is not connected.
    }
  };
  return { send, resend: send, close: () => socket.close() };
}

function openTcp({ host, port, fd }: Target, { onPacket, onError }: ChannelHandlers): Channel {
  const socket = new Socket({ fd }).connect({ host, port });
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
