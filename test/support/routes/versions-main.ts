// A site whose behaviour is $MODE. Any other word than those below is a status.
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";

const { MODE: mode = "" } = process.env;

createServer((request, response) => {
  if (request.headers["user-agent"] === "skep-update-probe") process.stdout.write("probed\n");
  if (mode === "hang" || request.url === "/poll") return;
  if (mode === "close") request.socket.destroy();
  else if (request.url === "/stream") response.write("first");
  else if (request.url === "/") response.writeHead(302, { location: "/login" }).end();
  else if (mode === "slow") response.writeHead(process.uptime() < 40 ? 503 : 200).end();
  else response.writeHead(Number(mode)).end();
})
  .on("upgrade", (_, socket) => {
    socket
      .on("error", () => {})
      .on("end", () => socket.end())
      .resume();
    socket.write("HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
  })
  .listen(80);

createHttp2Server((_, response) => response.writeHead(Number(mode)).end()).listen(81);
