import { Resolver } from "node:dns/promises";
import { appendFileSync, statSync } from "node:fs";
import { createServer, get, type IncomingMessage, type ServerResponse } from "node:http";
import { isIP } from "node:net";

// The program of all tasks of a `ServingCluster`. It is copied into the image, so it can import only Node's modules.
// GET /via/HOST/PATH asks that host for the path. Other paths answer with the task's id, and the database adds the
// number of its new row.

/** Fills whole packets, so that a path with a low MTU fails. */
const padding = " ".repeat(3_000);

process.on("SIGTERM", () => process.exit());
createServer((request, answer) => {
  const [, host, path = "/"] = /^\/via\/([^/]+)(.+)?/.exec(request.url ?? "") ?? [];
  if (host === undefined) answer.end(`${process.env["TASK"]} ${newRow()}${padding}`);
  else forward(host, path, answer).catch((error) => answer.writeHead(502).end(String(error)));
}).listen(80, "0.0.0.0");

function newRow(): number {
  if (process.argv[2] !== "db") return 0;
  appendFileSync("/data/rows", "\n");
  return statSync("/data/rows").size;
}

// It keeps no address and never tries a second one, so that each wrong address is a failed request.
async function forward(name: string, path: string, answer: ServerResponse): Promise<void> {
  const [host] = isIP(name)
    ? [name]
    : await new Resolver({ timeout: 1_000, tries: 6 }).resolve4(name);
  if (answer.destroyed) return;
  const reply = await new Promise<IncomingMessage>((resolve, reject) => {
    const call = get({ host, path, agent: false, headers: { padding: `.${padding}.` } }, resolve);
    call.on("error", reject);
    answer.on("close", () => call.destroy());
  });
  answer.end(Buffer.concat(await reply.toArray()));
}
