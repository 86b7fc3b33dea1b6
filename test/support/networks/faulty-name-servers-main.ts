import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import dns2 from "dns2";
import { messagesOf } from "../../../src/dns/tcp-connection.ts";
import { withLength } from "../../../src/dns/wire.ts";
import type { Behaviour, FaultyServer } from "./faulty-name-servers.ts";
import { answerCalls } from "./host-program.ts";
import { setRealTimePriority } from "./real-time-priority.ts";

// The program of FaultyNameServers.

const { Packet } = dns2;
const { TYPE } = Packet;
const codes: Partial<Record<Behaviour, number>> = { servfail: 2, nxdomain: 3, refused: 5 };
const largeCount = 60;
const asked = new Set<string>();

answerCalls(async (name, [server]) =>
  name === "asked" ? [...asked] : await listen(server as FaultyServer),
);

// On a busy machine, the wait for a CPU would add to the delays that tests have chosen.
await setRealTimePriority(process.pid);

async function listen(server: FaultyServer): Promise<void> {
  const { address, state } = server;
  if (state === "closed") return;
  const udp = createSocket({ type: address.includes(":") ? "udp6" : "udp4" }, (query, peer) => {
    if (state !== "tcpOnly")
      respond(server, query, "udp", (packet) => udp.send(packet, peer.port, peer.address));
  });
  await once(udp.bind(53, address), "listening");
  udp.setRecvBufferSize(1 << 22);
  const tcp = createServer(async (socket) => {
    socket.on("error", () => {});
    try {
      for await (const query of messagesOf(socket, 512))
        respond(server, query, "tcp", (packet) => socket.write(withLength(packet)));
    } catch {
      // The client has reset the connection.
    }
  });
  await once(tcp.listen(53, address), "listening");
}

function respond(
  { address, position, state }: FaultyServer,
  packet: Buffer,
  transport: "udp" | "tcp",
  send: (packet: Buffer) => void,
): void {
  const query = Packet.parse(packet);
  const [question] = query.questions;
  if (question === undefined || state === "dead") return;
  const { name, type } = question;
  const behaviour = (name.toLowerCase().split(".")[0]?.split("-")[position] ?? "") as Behaviour;
  const key = `${address} ${type} ${name}`;
  const isLost = behaviour === "lossy" && transport === "udp" && !asked.has(key);
  asked.add(key);
  if (isLost || behaviour === "silent") return;
  const response = Packet.createResponseFromRequest(query);
  const rcode = codes[behaviour] ?? 0;
  const tc = behaviour === "large" && transport === "udp" && type === TYPE.A ? 1 : 0;
  Object.assign(response.header, { rcode, tc, ra: behaviour === "referral" ? 0 : 1 });
  const isEmpty = rcode + tc > 0 || behaviour === "nodata" || behaviour === "referral";
  const count = behaviour === "large" && type === TYPE.A ? largeCount : 1;
  const hasType = [TYPE.A, TYPE.AAAA, TYPE.TXT, TYPE.SOA].some((known) => known === type);
  response.answers = Array.from({ length: isEmpty || !hasType ? 0 : count }, (_, index) =>
    Packet.createResourceFromQuestion(question, recordOf(type, position, index)),
  );
  // With three servers, glibc waits only 3 s for the second.
  const slowMs = position === 0 ? 2_500 : 1_200;
  const isSlow = behaviour === "slow" || state === "distant";
  const delayMs = behaviour === "late" ? 6_000 : isSlow ? slowMs : 0;
  setTimeout(() => send(response.toBuffer()), delayMs);
}

/** Each server has its own view. AAAA records are those that DNS64 would make. */
function recordOf(type: number, position: number, index: number) {
  const address = type === TYPE.A ? `198.18.${position}.${index}` : `64:ff9b::c612:${position}00`;
  const times = { serial: 1, refresh: 60, retry: 60, expiration: 60, minimum: 60 };
  return { ttl: 60, address, data: "v=spf1 -all", primary: "ns.test", admin: "a.test", ...times };
}
