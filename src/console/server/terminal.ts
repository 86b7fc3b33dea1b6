import { once } from "node:events";
import type { Readable } from "node:stream";
import { parseCommandLine } from "../../project/values/values.ts";
import type { SocketCall } from "./route.ts";

/** Output pauses while the page has this much left to draw, so that endless output cannot fill its memory. */
const undrawnBytesMax = 128 * 1024;
const bestShell = ["sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"];

/**
 * Connects the page to a shell in `?task=`, or to the command line in `?command=`. Binary messages are input and output. The
 * page also sends the texts "size ROWS COLUMNS" and "drawn BYTES".
 */
export async function serveTerminal(call: SocketCall): Promise<void> {
  const { client, socket, signal } = call;
  // Buffer the user's input until the shell has started.
  socket.pause();
  const { id, input, output } = await startShell(call).finally(() => socket.resume());
  const progress = { drawnBytes: 0 };
  let resized: Promise<unknown> = Promise.resolve();
  input.on("drain", () => socket.resume()).on("error", () => {}); // Reading the output fails too.
  socket.on("message", (data: Buffer, isBinary) => {
    if (isBinary) {
      if (!input.write(data)) socket.pause();
      return;
    }
    const [kind, first, second] = data.toString().split(" ");
    if (kind === "drawn") progress.drawnBytes += Number(first) || 0;
    if (kind !== "size") return;
    const query = { h: first, w: second };
    // A resize fails only when the shell does not run.
    resized = resized.then(() => client.execs.resize(id, query)).catch(() => {});
  });
  // The API cannot hang up a terminal. Ctrl-C ends the program in the foreground, and the closed input ends the shell.
  const hangUp = () => input.end("\x03", () => output.destroy());
  if (signal.aborted) hangUp();
  signal.addEventListener("abort", hangUp);
  await sendOutput(call, output, progress).finally(() => socket.resume());
  const { ExitCode } = await client.execs.inspect(id);
  socket.send(Buffer.from(`\r\n[exit code ${ExitCode ?? "unknown"}]\r\n`));
}

async function startShell({ client, query }: SocketCall) {
  const words = parseCommandLine("the terminal", query.get("command") ?? "");
  const { Id } = await client.tasks.exec(query.get("task") ?? "", {
    AttachStdin: true,
    AttachStdout: true,
    Tty: true,
    Cmd: words.length > 0 ? words : bestShell,
    Env: ["TERM=xterm-256color"],
    ConsoleSize: [Number(query.get("rows")), Number(query.get("columns"))],
  });
  return {
    id: Id,
    ...(await client.forStreaming().attach({ kind: "execs", id: Id }, { Tty: true })),
  };
}

async function sendOutput(
  { socket, signal }: SocketCall,
  output: Readable,
  progress: { readonly drawnBytes: number },
): Promise<void> {
  const chunks: AsyncIterable<Buffer> = output;
  let sentBytes = 0;
  for await (const chunk of chunks) {
    await new Promise((sent) => socket.send(chunk, sent));
    sentBytes += chunk.length;
    // Apply backpressure, except while the socket is paused: during a long paste the "drawn" acks are queued behind the
    // input, so waiting for them would deadlock.
    while (sentBytes - progress.drawnBytes > undrawnBytesMax && !socket.isPaused) {
      await once(socket, "message", { signal });
    }
  }
}
