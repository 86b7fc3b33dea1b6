import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { skep } from "../../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { connectFrom } from "../../test/support/networks/connect-from.ts";
import { SiteClient, siteMounts } from "../../test/support/routes/sites.ts";
import { median } from "../median.ts";

const uploadBytes = 50_000_000;
const rounds = 5;
const oneWayMs = 25;
/** 200 Mbit/s. Without a limit, the relay would measure how much processor time each protocol takes. */
const bytesPerMs = 25_000;

/** Times in ms an upload of 50 MB by HTTP/1.1 and by HTTP/2, through a relay with 200 Mbit/s and a round trip of 50 ms. */
export async function timeUploads(node: TestDaemon, outside: TestHost): Promise<number[]> {
  const flags = [
    "--name=sink",
    "--route=sink.test:8000,http2=on",
    ...siteMounts(join(outside.stateDir, "shared")),
  ];
  await skep(node, "service", "create", "-d", ...flags, "skep-site:1");
  await new SiteClient(outside, node).until("https://sink.test/");
  const file = join(outside.stateDir, "upload");
  writeFileSync(file, Buffer.alloc(uploadBytes));
  const relay = createServer((client) => {
    const proxy = connectFrom(`/run/netns/${outside.name}`, node.host.ip, 443);
    delay(client, proxy);
    delay(proxy, client);
  });
  await once(relay.listen(0, "127.0.0.1").unref(), "listening");
  const target = `::127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const args = [
    "-fsk",
    "--noproxy",
    "*",
    "--connect-to",
    target,
    "-HExpect:",
    "-T",
    file,
    "-w%{time_total}",
  ];
  const times = { "--http1.1": [] as number[], "--http2": [] as number[] };
  for (let round = 0; round < rounds; round += 1) {
    for (const [protocol, figures] of Object.entries(times)) {
      const { stdout } = await runCommand("curl", [...args, protocol, "https://sink.test/sink"]);
      figures.push(Number(stdout) * 1000);
    }
  }
  relay.close();
  return Object.values(times).map((figures) => median(figures));
}

function delay(from: Socket, to: Socket): void {
  from.setNoDelay().on("error", () => {});
  const queue: Buffer[] = [];
  let freeAtMs = 0;
  from.on("data", (chunk: Buffer) => {
    queue.push(chunk);
    freeAtMs = Math.max(freeAtMs, performance.now()) + chunk.length / bytesPerMs;
    // Timers of different lengths may fire out of order.
    setTimeout(() => to.write(queue.shift() ?? ""), freeAtMs - performance.now() + oneWayMs);
  });
  from.on("close", () => to.destroy());
}
