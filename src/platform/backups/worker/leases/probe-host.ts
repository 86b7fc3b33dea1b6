import { connect, isIP } from "node:net";
import type { Clock } from "../../../../base/clock.ts";
import { dialOptions } from "../../../../base/dial-options.ts";
import { errnoCode } from "../../../../base/errors.ts";
import { splitHostPort } from "../../../../base/ip.ts";
import { EchoSocket } from "../../../../base/kernel/echo-socket.ts";
import type { Random } from "../../../../base/random.ts";
import type { WitnessOrder } from "../../../../gen/skep/WitnessOrder.ts";
import type { WitnessReport } from "../../../../gen/skep/WitnessReport.ts";
import { smallBytes } from "../../../../overlay/probes/measure-path.ts";
import { Pinger } from "../../../../overlay/probes/pinger.ts";

/** Long enough for one retransmission of a SYN. */
const timeoutMs = 1_500;

interface ProbeDeps {
  readonly clock: Clock;
  readonly random: Random;
}

/** Finds the hosts whose kernel responds to a TCP connection or to a ping. */
export async function witnessHosts(
  { hosts }: WitnessOrder,
  deps: ProbeDeps,
): Promise<WitnessReport> {
  const clockMs = deps.clock.now();
  const answers = async (address: string) => {
    const { host } = splitHostPort(address, 0);
    const [{ outcome }, hasEcho] = await Promise.all([
      dial(address, deps),
      answersPing(host, deps),
    ]);
    return outcome !== "silent" || hasEcho;
  };
  const found = await Promise.all(
    hosts.map(async ({ nodeId, addresses }) =>
      (await Promise.all(addresses.map(answers))).includes(true) ? [nodeId] : [],
    ),
  );
  return { answeringNodeIds: found.flat(), clockMs };
}

/** Whether nothing listens at "host:port". A firewall can refuse a connection too, so the host must also answer a ping. */
export async function isDaemonStopped(address: string, deps: ProbeDeps): Promise<boolean> {
  const { outcome, ip } = await dial(address, deps);
  return outcome === "refused" && (await answersPing(ip, deps));
}

/** Like `isDaemonStopped`, but also true if the port accepts the connection. */
export async function isHostUp(address: string, deps: ProbeDeps): Promise<boolean> {
  const { outcome, ip } = await dial(address, deps);
  return outcome === "accepted" || (outcome === "refused" && (await answersPing(ip, deps)));
}

function dial(address: string, { clock }: ProbeDeps) {
  const target = splitHostPort(address, 0);
  return new Promise<{ outcome: "accepted" | "refused" | "silent"; ip: string }>((resolve) => {
    let ip = target.host;
    const end = (outcome: "accepted" | "refused" | "silent") => {
      timer.cancel();
      socket.destroy();
      resolve({ outcome, ip });
    };
    // An event that arrived while this process was stalled is handled before the timeout.
    const timer = clock.setTimer(timeoutMs, () => setImmediate(() => end("silent")));
    const socket = connect({ ...dialOptions, ...target }, () => end("accepted"));
    socket.on("lookup", (_error, resolved) => {
      ip = resolved;
    });
    socket.on("error", (error) => end(errnoCode(error) === "ECONNREFUSED" ? "refused" : "silent"));
  });
}

async function answersPing(ip: string, { clock, random }: ProbeDeps): Promise<boolean> {
  const version = isIP(ip);
  if (version !== 4 && version !== 6) return false;
  let socket: EchoSocket | undefined;
  try {
    socket = new EchoSocket(version, Buffer.from(random.bytes(2)).readUInt16BE());
    return (await new Pinger(socket, clock).echo(ip, smallBytes, timeoutMs)) !== undefined;
  } catch {
    return false; // The daemon may lack the capability for raw sockets.
  } finally {
    socket?.close();
  }
}
