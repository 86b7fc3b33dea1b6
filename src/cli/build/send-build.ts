import type { BuildLineJson } from "../../rest/wire/build.ts";
import { linesOf } from "../connection/lines-of.ts";
import type { Session } from "../session.ts";
import type { ContextFiles } from "./pack-context.ts";

export interface BuildCall extends ContextFiles {
  readonly query: URLSearchParams;
  readonly headers: Readonly<Record<string, string>>;
}

/** Sends a build with its context, passes its output on, and resolves with what the daemon says of the image. */
export async function sendBuild(
  session: Session,
  { query, headers, ...files }: BuildCall,
  onOutput: (text: string) => void,
): Promise<BuildLineJson["aux"]> {
  // Loading this module late keeps `--help` and completion fast.
  const { packContext } = await import("./pack-context.ts");
  const upload = await packContext(files);
  const body = await session.client
    .stream("POST", `/build?${query}`, { headers, upload }, session.interrupted)
    .catch((error: unknown) => {
      throw upload.errored ?? error;
    });
  let result: BuildLineJson["aux"];
  for await (const line of linesOf(body)) {
    const { error, stream, aux } = JSON.parse(line) as BuildLineJson;
    if (error !== undefined) throw new Error(error);
    if (stream !== undefined) onOutput(stream);
    result = aux ?? result;
  }
  return result;
}
