import { once } from "node:events";
import { isIPv6, Socket } from "node:net";
import { addAbortSignal } from "node:stream";
import { failedPrecondition } from "../../../base/errors.ts";
import { socketInNamespace } from "../../../base/kernel/namespace-socket.ts";
import { listeningAddresses, readSocketTables } from "../../../worker/executor/await-listening.ts";
import type { Pipes } from "./piped-session.ts";

const connectTimeoutMs = 10_000;

/** Connects the pipes to a TCP port in a process's network namespace. Resolves when the server closes its side. */
export async function forwardPort(pid: number, port: number, pipes: Pipes): Promise<void> {
  const { input, output, signal } = pipes;
  const socket = await connect(pid, port, signal);
  input.pipe(socket.setNoDelay());
  for await (const chunk of addAbortSignal(signal, socket)) {
    if (!output.write(chunk)) await once(output, "drain", { signal });
  }
}

async function connect(pid: number, port: number, signal: AbortSignal): Promise<Socket> {
  let failure: unknown;
  for (const host of new Set(listeningAddresses(await readSocketTables(pid), port))) {
    const fd = socketInNamespace(`/proc/${pid}/ns/net`, "tcp", isIPv6(host) ? 6 : 4);
    const socket = new Socket({ fd }).on("error", () => {});
    socket.setTimeout(connectTimeoutMs, () =>
      socket.destroy(new Error(`port ${port} does not answer`)),
    );
    try {
      await once(socket.connect({ host, port }), "connect", { signal });
      return socket.setTimeout(0);
    } catch (error) {
      socket.destroy();
      failure = error;
    }
  }
  throw failure ?? failedPrecondition(`nothing in the task listens on TCP port ${port}`);
}
