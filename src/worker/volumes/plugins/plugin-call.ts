import { request as httpRequest, type IncomingMessage } from "node:http";
import { request as httpsRequest, type RequestOptions } from "node:https";
import { dialOptions } from "../../../base/dial-options.ts";
import { ClusterError, errorMessage } from "../../../base/errors.ts";

const mediaType = "application/vnd.docker.plugins.v1.2+json";
const answerLengthMax = 8 * 1024 * 1024;

/**
 * Makes one call of Docker's plugin protocol, such as "VolumeDriver.Mount", and returns the answer's JSON. Throws
 * UNAVAILABLE when there is no answer, and INTERNAL with the plugin's message when it refuses.
 */
export async function callPlugin(
  address: RequestOptions,
  method: string,
  body: object,
  timeoutMs: number,
): Promise<unknown> {
  const signal = AbortSignal.timeout(timeoutMs);
  const { status, text } = await post({ ...address, path: `/${method}`, signal }, body).catch(
    (cause: unknown) => {
      const reason = signal.aborted ? `no answer within ${timeoutMs} ms` : errorMessage(cause);
      const advice = /certificate/.test(reason)
        ? "set TLSConfig.CAFile, CertFile and KeyFile in the plugin's JSON file as its server needs them"
        : "check that the plugin is running";
      const message = `${method}: ${reason}; ${advice}`;
      throw new ClusterError("UNAVAILABLE", message, { cause });
    },
  );
  const answer = parseAnswer(text);
  const refusal = field(answer, "Err") || (status === 200 ? "" : `status ${status}`);
  if (refusal !== "") throw new ClusterError("INTERNAL", `${method}: ${refusal}`.slice(0, 2000));
  return answer;
}

/** A field of an answer. Docker ignores the case of names, and plugins rely on that. */
export function field(value: unknown, name: string): unknown {
  if (typeof value !== "object" || value === null) return undefined;
  return Object.entries(value).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
}

async function post(
  options: RequestOptions,
  body: object,
): Promise<{ status: number; text: string }> {
  const request = options.protocol === "https:" ? httpsRequest : httpRequest;
  const headers = { Accept: mediaType, "Content-Type": mediaType };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ ...options, ...dialOptions, method: "POST", headers, agent: false }, resolve)
      .on("error", reject)
      .end(JSON.stringify(body));
  });
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) {
    text += chunk;
    if (text.length > answerLengthMax) throw new Error("the answer is larger than 8 MiB");
  }
  return { status: response.statusCode ?? 0, text };
}

// Plugins send some errors as plain text.
function parseAnswer(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return { Err: text.trim() };
  }
}
