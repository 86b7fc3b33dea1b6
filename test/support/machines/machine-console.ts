// Connects this terminal with the console of a virtual machine, as a serial cable would: machine-console.js SOCKET
import { connect } from "node:net";

const leave = 0x1d; // Ctrl-]
const socket = connect(process.argv[2] ?? "");
socket.on("connect", () => {
  process.stderr.write("connected; Ctrl-] leaves\r\n");
  process.stdin.setRawMode?.(true);
  process.stdin.on("data", (keys: Buffer) => {
    if (keys.includes(leave)) socket.destroy();
    else socket.write(keys);
  });
  socket.write("\r");
});
socket.pipe(process.stdout);
socket.on("error", ({ message }) => process.stderr.write(`${message}\n`));
socket.on("close", () => process.stdin.setRawMode?.(false).pause());
