import { request } from "node:http";
import { Readable } from "node:stream";
import type { BuildLineJson } from "../../../src/api/wire/build.ts";
import { defined } from "../../../src/base/defined.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { packTar } from "../images/test-image.ts";

export interface BuildCall {
  /** The other files of the context, by path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, string>>;
  /** Called with all the output so far. */
  readonly onOutput?: (output: string) => void;
  readonly signal?: AbortSignal;
}

export interface BuildOutcome {
  status: number;
  output: string;
  /** "" when the build has failed. */
  id: string;
  /** "" when it has succeeded. */
  error: string;
}

/** Builds an image by POST /build from the lines of a Dockerfile. Rejects when the connection breaks. */
export async function postBuild(
  daemon: TestDaemon,
  lines: readonly string[],
  call: BuildCall = {},
): Promise<BuildOutcome> {
  const files = Object.entries({ Dockerfile: lines.join("\n"), ...call.files });
  const archive = await packTar(files.map(([name, content]) => ({ name, content })));
  return await postContext(daemon, Readable.from([archive]), call);
}

/** Like `postBuild`, with any bytes as the context. */
export function postContext(
  daemon: TestDaemon,
  context: Readable,
  { query = {}, onOutput, signal }: BuildCall = {},
): Promise<BuildOutcome> {
  return new Promise((resolve, reject) => {
    const path = `/build?${new URLSearchParams(query)}`;
    const target = { socketPath: daemon.socket, method: "POST", path, agent: false };
    const headers = { connection: "keep-alive" };
    const sent = request({ ...target, headers, ...defined({ signal }) }, (answer) => {
      const outcome = { status: answer.statusCode ?? 0, output: "", id: "", error: "" };
      let partial = "";
      answer.setEncoding("utf8").on("data", (text: string) => {
        const lines = (partial + text).split("\n");
        partial = lines.pop() ?? "";
        for (const line of lines) addLine(outcome, JSON.parse(line));
        onOutput?.(outcome.output);
      });
      answer.on("error", reject).on("end", () => {
        resolve(outcome);
        sent.destroy();
      });
    });
    context.pipe(sent.on("error", reject));
  });
}

function addLine(outcome: BuildOutcome, line: BuildLineJson & { message?: string }): void {
  outcome.output += line.stream ?? "";
  outcome.id += line.aux?.ID ?? "";
  outcome.error += line.error ?? line.message ?? "";
}
