import type { ConsoleMessageJson } from "../../../api/wire/console.ts";
import { decodeWarnings } from "../../../api/wire/warning-header.ts";

/** The fields in which an answer may say something besides its result. */
interface Spoken {
  readonly Warning?: string;
  readonly Warnings?: readonly string[] | null;
  readonly Messages?: readonly ConsoleMessageJson[];
}

/** The messages in the answer to a write: the daemon's warnings, and what an operation of the server has emitted. */
export function messagesOf(body: unknown, warningHeader: string | null): ConsoleMessageJson[] {
  const { Warning, Warnings, Messages = [] }: Spoken = body ?? {};
  const warnings = [...decodeWarnings(warningHeader ?? ""), Warning, ...(Warnings ?? [])];
  return [
    ...warnings.flatMap((text) => (text ? [{ kind: "warning", text } as const] : [])),
    ...Messages,
  ];
}
