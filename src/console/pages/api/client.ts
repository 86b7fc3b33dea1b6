import { reasonHeader } from "../../../api/syntax/reasons/kinds.ts";
import type { ConsoleMessageJson } from "../../../api/wire/console.ts";
import type { GuardFindingJson } from "../../../api/wire/guard.ts";
import { warningHeader } from "../../../api/wire/warning-header.ts";
import { ApiError, hasStatus } from "../../../client/routes/api-error.ts";
import type { RequestExtras } from "../../../client/routes/caller.ts";
import { messagesOf } from "./answer-messages.ts";

/** Whether the request failed for lack of permission. */
export function isForbidden(error: unknown): boolean {
  return hasStatus(error, 403);
}

export const connectionHint =
  'Check that "skep dashboard" is still running, and any ssh tunnel to it.';

const tokenName = "skep-token";
const readTimeoutMs = 30_000;
const writeTimeoutMs = 300_000;

let showMessages: (messages: readonly ConsoleMessageJson[]) => void = () => {};

/** Sets what shows the warnings of every write, so that no page can omit them. */
export function showMessagesWith(show: typeof showMessages): void {
  showMessages = show;
}

/** Calls an endpoint of the console server (the local `skep dashboard` process), such as "/console/session". */
export function callConsole<T>(path: string, body?: unknown): Promise<T> {
  return request<T>("POST", path, body);
}

/** Exchanges a one-time key for the token, which all tabs of this origin then share. */
export async function logIn(key: string): Promise<void> {
  localStorage.setItem(tokenName, await callConsole<string>("/console/login", key));
}

/** The login token. Before the first login, a placeholder that the server rejects. */
export function token(): string {
  return localStorage.getItem(tokenName) ?? "none";
}

/** Makes a request to the console's server. */
export async function request<T>(
  method: string,
  path: string,
  body?: unknown,
  headers?: RequestExtras["headers"],
): Promise<T> {
  const signal = AbortSignal.timeout(method === "GET" ? readTimeoutMs : writeTimeoutMs);
  const throwConnectionError = (): never => {
    throw new ApiError(
      0, // no HTTP status
      signal.aborted
        ? "The daemon did not answer in time."
        : `There is no connection. ${connectionHint}`,
    );
  };
  const response = await fetch(path, {
    method,
    signal,
    headers: { ...headers, Authorization: `Bearer ${token()}` },
    body: body === undefined ? null : JSON.stringify(body),
  }).catch(throwConnectionError);
  const text = await response.text().catch(throwConnectionError);
  const value: unknown = text === "" ? undefined : JSON.parse(text);
  if (method !== "GET") showMessages(messagesOf(value, response.headers.get(warningHeader)));
  if (response.ok) return value as T;
  const reason = response.headers.get(reasonHeader) ?? undefined;
  const { message, Findings } = value as { message: string; Findings?: GuardFindingJson[] };
  throw new ApiError(response.status, message, reason, Findings);
}
