import type { Clock } from "../../../../base/clock.ts";
import { sendRequest } from "../../../../base/http/send-request.ts";
import { field, tryJson } from "../../../../base/json-field.ts";

/** Enough for one series with many labels. A longer response fails the query. */
const bytesMax = 64 * 1024;
const errorCharactersMax = 200;

/** Runs an instant query and resolves with its number. Redirects are not followed. */
export async function queryPrometheus(
  baseUrl: string,
  expression: string,
  { clock, ...call }: { clock: Clock; timeoutMs: number; signal: AbortSignal },
): Promise<number> {
  const url = new URL("api/v1/query", baseUrl.endsWith("/") ? baseUrl : `${baseUrl}/`);
  url.searchParams.set("query", expression);
  const { status, text, isTruncated } = await sendRequest(clock, url, { ...call, bytesMax });
  if (!isTruncated) return readQueryResponse(status, text);
  throw new Error(`the response exceeds ${bytesMax / 1024} KiB; combine its series with sum()`);
}

/** Extracts the value from a Prometheus response. Throws unless there is exactly one finite, non-negative number. */
function readQueryResponse(status: number, body: string): number {
  const json = tryJson(body);
  const error = field(json, "error");
  if (typeof error === "string") throw new Error(error.slice(0, errorCharactersMax));
  const type = field(field(json, "data"), "resultType");
  const result = field(field(json, "data"), "result");
  if (status !== 200 || !Array.isArray(result)) {
    throw new Error(`the server sent HTTP status ${status} and no query result; check its URL`);
  }
  if (type === "scalar") return sampleValue(result);
  if (type !== "vector") throw new Error("it must return an instant vector or a scalar");
  if (result.length === 0) throw new Error("it matches no series");
  if (result.length > 1)
    throw new Error(`it returns ${result.length} series; combine them with sum()`);
  return sampleValue(field(result[0], "value"));
}

// A sample has the form [timestamp, "value"].
function sampleValue(sample: unknown): number {
  const text = field(sample, "1");
  const value =
    typeof text === "string" ? Number.parseFloat(text.replace("Inf", "Infinity")) : Number.NaN;
  if (Number.isFinite(value) && value >= 0) return value;
  throw new Error(`it returns ${value} instead of a finite number of at least 0`);
}
