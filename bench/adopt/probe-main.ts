import { connect } from "node:net";

// `probe-main.js IP PORT` prints the time of each answer of a PostgreSQL, which it asks every 50 ms for up to ten minutes.
// An open port would prove nothing, since docker-proxy accepts connections without a server behind it.

const [host = "", port] = process.argv.slice(2);
const sslRequest = Buffer.from("0000000804d2162f", "hex");

setInterval(() => {
  const socket = connect({ host, port: Number(port), timeout: 900 });
  socket.on("error", () => {}).on("timeout", () => socket.destroy());
  socket.once("data", () => console.log(Date.now())).end(sslRequest);
}, 50).unref();
setTimeout(() => {}, 600_000);
