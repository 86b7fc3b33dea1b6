import { connect } from "node:net";
import { ClusterError } from "../../../../base/errors.ts";

const answerMs = 10_000;
/** The statistics of 10,000 servers have 5 MiB. */
const answerBytesMax = 32 * 1024 * 1024;

/** Sends a line to a command socket of HAProxy, and resolves with the whole answer. */
export function ask(socketPath: string, line: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = connect(socketPath, () => socket.write(`${line}\n`));
    const fail = (text: string) => socket.destroy(new ClusterError("UNAVAILABLE", text));
    socket.setTimeout(answerMs, () => fail(`HAProxy has not answered in ${answerMs / 1000} s`));
    socket.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      if (socket.bytesRead > answerBytesMax) fail("HAProxy's answer is too long");
    });
    socket.on("error", reject);
    socket.on("close", () => resolve(Buffer.concat(chunks).toString()));
  });
}
