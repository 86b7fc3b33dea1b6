import { badRequest } from "../../http/http-error.ts";
import type { JsonObject } from "../fields/json-object.ts";

/** Reads `ConsoleSize`, which is [height, width] (Docker API v1.42). Throws status 400 for anything else. */
export function readConsoleSize(object: JsonObject): { height: number; width: number } | undefined {
  const sizes = object.list("ConsoleSize", (value, path) => {
    if (Number.isInteger(value) && Number(value) >= 0 && Number(value) <= 65535) {
      return Number(value);
    }
    throw badRequest(`invalid ${path}: ${JSON.stringify(value)} is not a size from 0 to 65535`);
  });
  if (sizes.length === 0) return undefined;
  const [height = 0, width = 0] = sizes;
  if (sizes.length !== 2) throw badRequest("invalid ConsoleSize: give [height, width]");
  return height === 0 || width === 0 ? undefined : { height, width };
}
