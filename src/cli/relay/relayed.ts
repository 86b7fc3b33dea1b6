import { addAbortSignal, type Readable } from "node:stream";
import type { ApiClient } from "../../client/connection/client.ts";
import { explainOldDaemon } from "../../client/connection/older-versions/old-daemon.ts";
import { frames } from "../output/logs.ts";

/** Awaits the request for a run on some node, and resolves with its ID. Rejects if the user or the cluster cannot have it. */
export async function prepareRelay(answer: Promise<{ Id: string }>): Promise<string> {
  return (await answer.catch(explainOldDaemon("this command"))).Id;
}

/** Starts a run, sends it `source`, and yields its output. Throws at the end unless the node has confirmed its success. */
export async function* relayed(
  client: ApiClient,
  run: string,
  source: Readable | undefined,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const { input, output } = await client.attach({ kind: "runs", id: run });
  let reason = "";
  try {
    addAbortSignal(
      signal,
      output.on("error", () => {}),
    );
    if (source?.errored) throw source.errored;
    source?.on("error", (error) => output.destroy(error)).pipe(input);
    for await (const { stream, data } of frames(output, false)) {
      if (stream === "stderr") reason += data.toString();
      else if (data.length > 0) yield data;
    }
  } catch (error) {
    if (signal.aborted) throw new Error("interrupted", { cause: error });
    if (source?.errored) throw source.errored;
    // Writing fails when the run has ended, and the exit code tells how it has.
  } finally {
    source?.unpipe(input);
    output.destroy();
  }
  if (reason !== "") throw new Error(reason.trim().replace(/^The command was ended: /, ""));
  const { ExitCode } = await client.runs.inspect(run);
  if (ExitCode !== 0 || (source === undefined && !output.readableEnded))
    throw new Error("the connection to the daemon ended early");
}
