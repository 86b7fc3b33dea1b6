import { spawn } from "node:child_process";
import { until } from "../until.ts";

// The server ends with its standard input, so it does not outlive a test that is killed.
const program = `
  const [, listen, address, delayMs] = process.argv;
  const answer = (query, isCut) => Buffer.from([
    query[0], query[1], isCut ? 0x83 : 0x81, 0x80, 0, 1, 0, isCut ? 0 : 1, 0, 0, 0, 0,
    ...query.subarray(12, query.indexOf(0, 12) + 5),
    ...(isCut ? [] : [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, ...address.split(".")]),
  ]);
  const udp = require("dgram").createSocket(listen.includes(":") ? "udp6" : "udp4", (query, peer) => {
    const send = () => udp.send(answer(query, query.includes("tcp", 12)), peer.port, peer.address);
    if (delayMs > 0) setTimeout(send, delayMs);
    else send();
  });
  require("net").createServer((socket) => socket.on("error", () => {}).on("data", (data) => {
    const packet = answer(data.subarray(2), false);
    socket.write(Buffer.from([0, packet.length, ...packet]));
  })).listen(53, listen, () => udp.bind(53, listen, () => console.log("ready")));
  process.stdin.on("end", () => process.exit()).resume();`;

/** A daemon's process does not identify its host's namespace, because it enters others for moments. */
type Place = { readonly pid: number } | { readonly namespace: string };

/**
 * Runs a name server in a network namespace during `use`. It gives every name the IPv4 address `answer`.
 * Names that contain "tcp" get it only by TCP.
 */
export async function withNameServer(
  {
    listen,
    answer,
    delayMs = 0,
    ...place
  }: Place & { listen: string; answer: string; delayMs?: number },
  use: () => Promise<void>,
): Promise<void> {
  const args = [
    `--net=${"pid" in place ? `/proc/${place.pid}/ns/net` : place.namespace}`,
    process.execPath,
    "-e",
    program,
    listen,
    answer,
    String(delayMs),
  ];
  const server = spawn("nsenter", args, { stdio: ["pipe", "pipe", "inherit"] });
  try {
    await until(`a name server at ${listen}`, 30_000, async () => server.stdout.read() !== null);
    await use();
  } finally {
    server.kill("SIGKILL");
  }
}
