import { spawn } from "node:child_process";
import { runCommand } from "../../src/base/command.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { until } from "../../test/support/until.ts";

// The programs run in the network namespace of a host or a container, which is given by its path.

export const streamPort = 5201;
const webPort = 8000;
const webServer = `require("net").createServer((socket) => {
  socket.on("error", () => {});
  socket.once("data", () => socket.end("HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\nConnection: close\\r\\n\\r\\n"));
}).listen(${webPort})`;

/** Starts the servers for `gigabits` and `connections`. They end with this process. */
export async function startServers(namespace: string): Promise<void> {
  for (const server of [
    ["iperf3", "-s"],
    [process.execPath, "-e", webServer],
  ]) {
    spawn("setpriv", ["--pdeathsig", "KILL", "nsenter", `--net=${namespace}`, ...server], {
      stdio: "ignore",
    }).unref();
  }
  await until("the servers", 20_000, async () => {
    const listening = await run(namespace, "ss -Hltn");
    return [streamPort, webPort].every((port) => listening.includes(`:${port} `));
  });
}

/**
 * Makes the first host receive packets on the first core, and the second on the second. Otherwise the sender's core
 * would do the work of both hosts' kernels, unlike between real machines.
 */
export async function giveEachACore(hosts: readonly TestHost[]): Promise<void> {
  for (const [core, { name }] of hosts.entries()) {
    const steer = `echo ${1 << core} | tee /sys/class/net/eth0/queues/rx-*/rps_cpus`;
    await runCommand("ip", ["netns", "exec", name, "sh", "-c", steer]);
  }
}

/** Gbit/s of one TCP stream from the first core to the second, as its receiver counts them. */
export async function gigabits(
  namespace: string,
  ip: string,
  megabytes: number,
  port = streamPort,
): Promise<number> {
  // The server refuses a client while it winds up the one before.
  const output = await until(`a stream to ${ip}`, 10_000, () =>
    run(
      namespace,
      `iperf3 -c ${ip} -p ${port} -n ${megabytes}M -A 0,1 -f m --connect-timeout 3000`,
    ).catch(() => undefined),
  );
  return figure(output, /([\d.]+) Mbits\/sec +receiver/) / 1000;
}

/** New connections a second, each with one request. */
export async function connections(namespace: string, ip: string, seconds: number): Promise<number> {
  // Entries of the turn before would slow this one down.
  await run(namespace, "conntrack -F");
  return figure(
    await run(namespace, `wrk -t 1 -c 16 -d ${seconds} http://${ip}:${webPort}/`),
    /Requests\/sec: +([\d.]+)/,
  );
}

/**
 * Queries a second that the container's resolver answers without an error. The client runs on the second core. A "*" in
 * the name becomes a number, so that queries in flight differ.
 */
export async function queries(
  namespace: string,
  name: string,
  seconds: number,
  inFlight = 100,
): Promise<number> {
  const output = await run(
    namespace,
    `taskset -c 1 dnsperf -s 127.0.0.11 -t 1 -q ${inFlight} -l ${seconds} -d /dev/stdin`,
    Array.from({ length: 1000 }, (_, index) => `${name.replace("*", String(index))} A\n`).join(""),
  );
  // With one query in flight, dnsperf often pauses between queries, so its run time says little.
  if (inFlight === 1) return 1 / figure(output, /Average Latency \(s\): +([\d.]+)/);
  return figure(output, /NOERROR (\d+)/) / figure(output, /Run time \(s\): +([\d.]+)/);
}

async function run(namespace: string, command: string, input = ""): Promise<string> {
  return (
    await runCommand("nsenter", [`--net=${namespace}`, ...command.split(" ")], {
      input,
      timeoutMs: 120_000,
    })
  ).stdout;
}

function figure(output: string, pattern: RegExp): number {
  const text = pattern.exec(output)?.[1];
  if (text === undefined) throw new Error(`there is no figure in: ${output}`);
  return Number(text);
}
