import { WebSocket } from "ws";

// Logs in at the address that `skep dashboard` has printed, and prints what a page would get. It is a program, so that it can
// run on a test host, and it ends with the console.

const { origin, hash } = new URL(process.argv[2] ?? "");
const body = JSON.stringify(hash.slice("#key=".length));
const login = await fetch(`${origin}/console/login`, { method: "POST", body });
new WebSocket(`${origin}/console/cluster`, ["skep", String(await login.json())], { origin }).on(
  "message",
  (data) => process.stdout.write(`${String(data)}\n`),
);
