// A webhook on a test host. It prints the text of each message as a line of JSON, and hangs while the given file exists.
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [address, port, path, hangFile = ""] = process.argv.slice(2);
const print = (line: string) => process.stdout.write(`${JSON.stringify(line)}\n`);

createServer(async (request, response) => {
  const body = await text(request);
  if (existsSync(hangFile)) return;
  if (request.url === path) print(request.method === "GET" ? "beat" : JSON.parse(body).text);
  else response.statusCode = 404;
  response.end(request.url);
}).listen(Number(port), address, () => print("listening"));
