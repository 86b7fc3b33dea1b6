import { addAbortSignal, type Readable } from "node:stream";
import { countGarbage } from "../../base/young-garbage.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { frames } from "../../client/connection/frames.ts";

/** Starts a run, sends it `source`, and yields its output. Throws at the end unless the node has confirmed its success. */
export async function* relayRun(
  client: ApiClient,
  runId: string,
  source: Readable | undefined,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const { input, output } = await client.attach({ kind: "runs", id: runId });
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
      countGarbage(data.length);
    }
  } catch (error) {
    if (signal.aborted) throw new Error("interrupted", { cause: error });
    if (source?.errored) throw source.errored;
    // Ignore other errors: writes fail once the run has ended, and the exit code below gives the outcome.
  } finally {
    source?.unpipe(input);
    output.destroy();
  }
  // The second prefix comes from daemons of the previous release.
  const prefix = /^The (outcome of the command is unknown|command was ended): /;
  if (reason !== "") throw new Error(reason.trim().replace(prefix, ""));
  const { ExitCode } = await client.runs.inspect(runId);
  const isDownloadTruncated = source === undefined && !output.readableEnded;
  if (ExitCode !== 0 || isDownloadTruncated)
    throw new Error("the connection to the daemon ended early");
}
