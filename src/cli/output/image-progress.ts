import type { ProgressJson } from "../../api/wire/image.ts";
import { defined } from "../../base/defined.ts";
import type { CallOptions } from "../../client/connection/client.ts";
import { linesOf } from "../../client/connection/lines-of.ts";
import type { Session } from "../session.ts";

/** Sends a POST request and prints the progress lines of its response. Throws for a line with an error. */
export async function followProgress(
  session: Session,
  path: string,
  options: CallOptions,
  quiet: boolean,
): Promise<void> {
  const headers =
    options.upload === undefined ? options.headers : { "Content-Type": "application/x-tar" };
  const body = await session.client.stream(
    "POST",
    path,
    { ...options, ...defined({ headers }) },
    session.interrupted,
  );
  for await (const line of linesOf(body)) {
    const { error, stream, status, id, progressDetail } = JSON.parse(line) as ProgressJson;
    if (error !== undefined) throw new Error(error);
    if (stream !== undefined) session.print(stream.trimEnd());
    else if (!quiet && progressDetail?.current === undefined && status !== undefined) {
      session.print(id ? `${id}: ${status}` : status);
    }
  }
}
