import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";

type Options = Readonly<Record<string, string>>;

/** Whether a request names other driver options than a volume has. One without options takes the volume as it is. */
export function hasOtherOptions(present: Options, asked: Options): boolean {
  return Object.keys(asked).length > 0 && !isDeepStrictEqual({ ...present }, { ...asked });
}

/** A short text by which a node and the leader can compare options. */
export function optionsDigestOf(options: Options): string {
  const entries = Object.entries(options).sort(([a], [b]) => (a < b ? -1 : 1));
  return createHash("sha256").update(JSON.stringify(entries)).digest("hex").slice(0, 12);
}
