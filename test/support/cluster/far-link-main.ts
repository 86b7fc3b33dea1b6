// A ProxyCommand of ssh. Usage: far-link-main IP LOG delay MS, or far-link-main IP LOG count NAMESPACE…
// To count, it holds the server's bytes until no process in those network namespaces has anything left to do. Each
// delivery that answers the client is then one round trip in sequence, however slow the machine is.
import { appendFileSync, readdirSync, readFileSync, statSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const [ip = "", log = "", mode, ...rest] = process.argv.slice(2);
const server = connect(22, ip).setNoDelay();
const held: Buffer[] = [];
let hasAsked = false;
let quietLooks = 0;

appendFileSync(log, "login\n");
for (const stream of [server, process.stdin]) stream.on("close", () => process.exit());
process.stdin.on("data", (chunk: Buffer) => {
  [hasAsked, quietLooks] = [true, 0];
  server.write(chunk);
});
server.on("data", (chunk: Buffer) => {
  quietLooks = 0;
  if (mode === "delay") setTimeout(() => process.stdout.write(chunk), Number(rest[0]));
  else if (held.push(chunk) === 1) void deliver();
});

async function deliver(): Promise<void> {
  for (let looks = 0; quietLooks < 4 && looks < 200; looks += 1) {
    await sleep(25);
    if (!isBusy()) quietLooks += 1;
  }
  if (hasAsked) appendFileSync(log, "trip\n");
  hasAsked = false;
  process.stdout.write(Buffer.concat(held.splice(0)));
}

function isBusy(): boolean {
  const namespaces = rest.map((name) => statSync(`/run/netns/${name}`).ino);
  return readdirSync("/proc").some((pid) => {
    if (!/^\d+$/.test(pid) || Number(pid) === process.pid) return false;
    try {
      if (!namespaces.includes(statSync(`/proc/${pid}/ns/net`).ino)) return false;
      return readdirSync(`/proc/${pid}/task`).some((id) =>
        /\) [RD] /.test(readFileSync(`/proc/${pid}/task/${id}/stat`, "utf8")),
      );
    } catch {
      return false; // It has ended.
    }
  });
}
