import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { WebSocket } from "ws";
import type { CustomerEvent } from "./customers.ts";

// The shop's customers, in their own process so that they can run on a test host. At each address in the arguments, one
// customer orders "row N" again and again, and one listens to the websocket. Each event is a line of JSON on standard
// output. The process ends with its input.

const pauseMs = 100;
// Longer than the shop waits for its database, so that only a request without any answer is given up.
const answerMs = 20_000;
let lastRow = 0;

function tell(event: CustomerEvent): void {
  process.stdout.write(`${JSON.stringify(event)}\n`);
}

/** Resolves with the reason why the order was not acknowledged, or with "". */
function order(address: string, row: number): Promise<string> {
  return new Promise((resolve) => {
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    const options = { method: "POST", agent: false, headers, timeout: 2_000 };
    const call = request(`http://${address}/orders`, options, (answer) => {
      answer.on("error", () => {}).resume();
      resolve(answer.statusCode === 201 ? "" : `status ${answer.statusCode}`);
    });
    call.on("socket", (socket) => socket.on("connect", () => socket.setTimeout(answerMs)));
    call.on("timeout", () => {
      call.destroy(new Error(call.socket?.connecting ? "no connection" : "no answer"));
    });
    call.on("error", (error) => resolve(error.message));
    call.end(`item=row+${row}`);
  });
}

async function keepOrdering(address: string): Promise<void> {
  for (;;) {
    lastRow += 1;
    const row = lastRow;
    tell({ kind: "sent", address, row });
    const reason = await order(address, row);
    tell(
      reason === ""
        ? { kind: "acknowledged", address, row }
        : { kind: "failed", address, row, reason },
    );
    await sleep(pauseMs);
  }
}

function listen(address: string): void {
  const socket = new WebSocket(`ws://${address}/live`, { handshakeTimeout: 2_000 });
  let watch: NodeJS.Timeout | undefined;
  let isAlive = true;
  socket.on("open", () => {
    // A host that loses power closes no connection.
    watch = setInterval(() => {
      if (isAlive) socket.ping();
      else socket.terminate();
      isAlive = false;
    }, 10_000);
  });
  socket.on("pong", () => {
    isAlive = true;
  });
  socket.on("message", (data) => {
    const { item } = JSON.parse(String(data)) as { item: string };
    tell({ kind: "heard", address, row: Number(item.slice("row ".length)) });
  });
  socket.on("error", () => {}); // "close" follows.
  socket.on("close", (code) => {
    if (watch !== undefined) tell({ kind: "closed", address, code });
    clearInterval(watch);
    setTimeout(() => listen(address), 250);
  });
}

process.stdin.resume().on("end", () => process.exit(0));
const addresses = process.argv.slice(2);
for (const address of addresses) listen(address);
await Promise.all(addresses.map(keepOrdering));
