import { connect } from "node:net";
import { ClusterError } from "../../../../../base/errors.ts";

const responseTimeoutMs = 10_000;
/** For scale, the statistics of 10,000 servers take 5 MiB. */
const responseBytesMax = 32 * 1024 * 1024;

/** Sends a line to an HAProxy command socket, and returns the complete response. */
export function sendHaproxyCommand(socketPath: string, line: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect(socketPath, () => socket.write(`${line}\n`));
    const fail = (text: string) => socket.destroy(new ClusterError("UNAVAILABLE", text));
    socket.setTimeout(responseTimeoutMs, () =>
      fail(`HAProxy has not answered in ${responseTimeoutMs / 1000} s`),
    );
    socket.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      if (socket.bytesRead > responseBytesMax) fail("HAProxy's answer is too long");
    });
    socket.on("error", reject);
    socket.on("close", () => resolve(Buffer.concat(chunks).toString()));
  });
}
