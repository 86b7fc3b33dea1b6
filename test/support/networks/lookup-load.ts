import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import dns2 from "dns2";
import { socketInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { setSocketOption } from "../../../src/base/kernel/socket-options.ts";
import { withLength } from "../../../src/dns/wire.ts";

const { Packet } = dns2;
const roundMs = 100;
const roundsMax = 6_000;

/** Sends one query from the container with this process, and never repeats it. Undefined if no address comes back. */
export async function lookUpOnce(
  pid: number,
  name: string,
  kind: "udp" | "tcp" = "udp",
  timeoutMs = 4_000,
): Promise<string | undefined> {
  return await lookUp(pid, name, kind, timeoutMs).catch(() => undefined);
}

/**
 * Looks up the names in these containers by UDP and TCP during `action`, and throws if any lookup fails. A "*" becomes
 * a new number each time, so that no cache has the name.
 */
export async function withLookups(
  {
    pids,
    names,
    timeoutMs,
  }: { pids: readonly number[]; names: readonly string[]; timeoutMs?: number },
  action: () => Promise<unknown>,
): Promise<void> {
  const lookups: Promise<string[]>[] = [];
  let isDone = false;
  const check = async (pid: number, name: string, kind: "udp" | "tcp", round: number) => {
    const start = new Date();
    return await lookUp(pid, name.replace("*", String(lookups.length)), kind, timeoutMs).then(
      () => [],
      (error: unknown) => [
        `${name} by ${kind} from ${pid} in round ${round}, at ${start.toISOString()}: ${String(error)} after ${Date.now() - start.getTime()} ms`,
      ],
    );
  };
  const load = async () => {
    for (let round = 0; !isDone && round < roundsMax; round += 1) {
      for (const pid of pids)
        for (const name of names)
          lookups.push(check(pid, name, round % 4 === 1 ? "tcp" : "udp", round));
      await pause(roundMs);
    }
  };
  const act = async () => {
    await pause(2 * roundMs);
    await action().finally(() => {
      isDone = true;
    });
  };
  await Promise.all([load(), act()]);
  assert.deepEqual((await Promise.all(lookups)).flat(), []);
}

async function lookUp(
  pid: number,
  name: string,
  kind: "udp" | "tcp",
  timeoutMs = 4_000,
): Promise<string> {
  const query = new Packet(new Packet.Question(name, Packet.TYPE.A, Packet.CLASS.IN)).toBuffer();
  const fd = socketInNamespace(`/proc/${pid}/ns/net`, kind, 4);
  const ask = kind === "udp" ? askByUdp : askByTcp;
  const { header, answers } = Packet.parse(await ask(fd, query, AbortSignal.timeout(timeoutMs)));
  const address = answers[0]?.address;
  if (address === undefined) throw new Error(`no address, with response code ${header.rcode}`);
  return address;
}

async function askByUdp(fd: number, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const socket = createSocket("udp4").bind({ fd });
  // libuv has just turned this on. Two lookups could then get the same port, and one of them no answer.
  setSocketOption(fd, "SO_REUSEADDR", 0);
  socket.connect(53, "127.0.0.11", () => socket.send(query));
  const [answer] = await once(socket, "message", { signal }).finally(() => socket.close());
  return answer;
}

async function askByTcp(fd: number, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const socket = new Socket({ fd }).connect(53, "127.0.0.11");
  socket.write(withLength(query));
  const [answer] = await once(socket, "data", { signal }).finally(() => socket.destroy());
  return answer.subarray(2);
}
