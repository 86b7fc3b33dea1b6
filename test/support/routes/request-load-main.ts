import { execFile } from "node:child_process";
import { get } from "node:http";
import type { Socket } from "node:net";
import { containerLookup } from "../networks/container-lookup.ts";
import type { Failure } from "./request-load.ts";

// A client in its own process, so that it can run in any network namespace. It requests `url` at a fixed rate, each
// time on a new connection, until its input ends or the time is over. Then it prints one line of JSON. Arguments: url,
// requests per second, seconds, Host header.

const [url = "", rate = "1", seconds = "60", host = ""] = process.argv.slice(2);
const failures: Record<string, Failure> = {};
const bodies: Record<string, number> = {};
const urls = url.split(" ");
const headers = host === "" ? {} : { host };
let retried: Failure | undefined;
let ok = 0;
let sent = 0;
let pending = 0;
let stopping = false;
let worstMs = 0;
// The timeout is long, because it must find requests that are never answered, not those that a busy machine delays.
const answerMs = 30_000;
const startMs = performance.now();

/** Adds a request that was sent at `atMs`. */
function counted(before: Failure | undefined, atMs: number): Failure {
  const atS = Math.round((atMs - startMs) / 100) / 10;
  const { times, firstS, lastS } = before ?? { times: 0, firstS: atS, lastS: atS };
  return { times: times + 1, firstS: Math.min(firstS, atS), lastS: Math.max(lastS, atS) };
}

function send(): void {
  sent += 1;
  pending += 1;
  const atMs = performance.now();
  let settled = false;
  const settle = (failure: string | undefined, body = ""): void => {
    if (settled) return;
    settled = true;
    pending -= 1;
    const tookMs = performance.now() - atMs;
    worstMs = Math.max(worstMs, tookMs);
    if (failure === undefined) {
      ok += 1;
      bodies[body] = (bodies[body] ?? 0) + 1;
    } else {
      failures[failure] = counted(failures[failure], atMs);
    }
    if (stopping && pending === 0) finish();
  };
  const options = { agent: false, timeout: answerMs, family: 4, lookup: containerLookup };
  const call = get(urls[sent % urls.length] ?? "", { ...options, headers }, (answer) => {
    const chunks: Buffer[] = [];
    answer.on("data", (chunk: Buffer) => chunks.push(chunk));
    answer.on("error", (error) => settle(error.message));
    answer.on("aborted", () => settle("cut off"));
    answer.on("end", () => {
      const body = Buffer.concat(chunks).toString().trim();
      settle(answer.statusCode === 200 ? undefined : `status ${answer.statusCode}`, body);
    });
  });
  let isConnected = false;
  call.on("socket", (socket) =>
    socket.on("connect", () => {
      isConnected = true;
      if (performance.now() - atMs >= 1_000) retried = counted(retried, atMs);
    }),
  );
  call.on("timeout", () => {
    const what = isConnected ? "no answer" : "no connection";
    tellBackend(call.socket, (backend) => call.destroy(new Error(`${what} (${backend})`)));
  });
  call.on("error", (error) => settle(error.message));
}

/** The backend and state of a connection in this namespace, from the kernel's connection tracking. */
function tellBackend(socket: Socket | null, tell: (backend: string) => void): void {
  const args = ["-L", "-p", "tcp", "--orig-port-src", String(socket?.localPort)];
  execFile("conntrack", args, (_error, stdout) => {
    const [, state = "untracked", backend = ""] = /(\w+) src=.* src=(\S+)/.exec(stdout) ?? [];
    tell(`${state} ${backend}`.trim());
  });
}

function finish(): void {
  process.stdout.write(
    `${JSON.stringify({ sent, ok, failures, bodies, retried, worstMs })}\n`,
    () => process.exit(0),
  );
}

// After a pause it catches up at no more than twice the rate, because a burst would fill the servers' small queues.
const timer = setInterval(() => {
  if (sent < ((performance.now() - startMs) / 1000) * Number(rate)) send();
}, 500 / Number(rate));

function stop(): void {
  if (stopping) return;
  stopping = true;
  clearInterval(timer);
  if (pending === 0) finish();
}

process.stdin.resume().on("end", stop);
setTimeout(stop, Number(seconds) * 1000);
