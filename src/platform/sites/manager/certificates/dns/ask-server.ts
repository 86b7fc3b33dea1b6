import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { connect, isIP } from "node:net";
import dns2 from "dns2";
import { untilAborted, withDeadline } from "../../../../../base/async/deadline.ts";
import type { Clock } from "../../../../../base/clock.ts";

export interface Question {
  /** An IP address, which may have a port. */
  readonly server: string;
  readonly name: string;
  readonly type: "A" | "AAAA" | "NS" | "TXT";
  readonly isRecursive: boolean;
}

interface Exchange {
  readonly answer: Promise<Buffer>;
  close(): void;
}

const { Packet } = dns2;
const timeoutMs = 2_000;
const headerBytes = 12;
const usableCodes = { noError: 0, noSuchName: 3 };

/**
 * Queries one DNS server. Returns undefined on timeout, failure or refusal. Only rejects when the signal is aborted.
 */
export async function askServer(
  { server, name, type, isRecursive }: Question,
  clock: Clock,
  signal: AbortSignal,
): Promise<dns2.Packet | undefined> {
  const query = new Packet();
  query.header = new Packet.Header({ id: randomInt(2 ** 16), rd: isRecursive ? 1 : 0 });
  query.questions = [new Packet.Question(name, Packet.TYPE[type], Packet.CLASS.IN)];
  const target = parseDnsServer(server);
  if (target === undefined) return undefined;
  // Fall back to TCP if the UDP response is lost or truncated.
  for (const send of [sendUdp, sendTcp]) {
    signal.throwIfAborted();
    let exchange: Exchange | undefined;
    try {
      exchange = send(query.toBuffer(), target.host, target.port);
      const bytes = await withDeadline(
        clock,
        timeoutMs,
        "DNS",
        untilAborted(exchange.answer, signal),
      );
      const packet = Packet.parse(bytes);
      const { id, tc: isTruncated, rcode } = packet.header;
      if (id !== query.header.id || isTruncated) continue;
      const isWhole = packet.errors.every(({ recovered }) => recovered);
      return isWhole && Object.values(usableCodes).includes(rcode) ? packet : undefined;
    } catch {
      signal.throwIfAborted();
    } finally {
      exchange?.close();
    }
  }
  return undefined;
}

/** Parses "ADDRESS", "IPV4:PORT" or "[IPV6]:PORT". Returns undefined for anything else. */
export function parseDnsServer(server: string): { host: string; port: number } | undefined {
  if (isIP(server)) return { host: server, port: 53 };
  const [, host = "", port] = /^\[?([\da-f.:]+)\]?:([1-9]\d*)$/i.exec(server) ?? [];
  return isIP(host) && Number(port) < 2 ** 16 ? { host, port: Number(port) } : undefined;
}

function sendUdp(query: Buffer, host: string, port: number): Exchange {
  const socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4");
  const answer = new Promise<Buffer>((resolve, reject) => {
    socket.on("error", reject).on("message", resolve);
    socket.once("connect", () => socket.send(query)).connect(port, host);
  });
  return { answer, close: () => socket.close() };
}

/** Over TCP, each message has a two-byte length prefix. */
function sendTcp(query: Buffer, host: string, port: number): Exchange {
  const socket = connect({ host, port });
  const answer = new Promise<Buffer>((resolve, reject) => {
    let received = Buffer.alloc(0);
    socket.on("error", reject).on("data", (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      if (received.length > headerBytes && received.length >= 2 + received.readUInt16BE())
        resolve(received.subarray(2));
    });
    socket.write(Buffer.concat([Buffer.of(query.length >> 8, query.length), query]));
  });
  return { answer, close: () => socket.destroy() };
}
