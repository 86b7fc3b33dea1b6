import { ApiError } from "../connection/client.ts";

/** A field of a parsed request; undefined if the request is no object. */
export function field(body: unknown, name: string): unknown {
  return typeof body === "object" && body !== null ? Reflect.get(body, name) : undefined;
}

/** Throws an ApiError unless the field is a string. */
export function textField(body: unknown, name: string): string {
  const value = field(body, name);
  if (typeof value === "string") return value;
  throw new ApiError(400, `The field "${name}" of the request must be a string.`);
}
