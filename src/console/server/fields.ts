import { field } from "../../base/json-field.ts";
import { ApiError } from "../../client/routes/api-error.ts";

/** Throws an ApiError unless the field is a string. */
export function textField(body: unknown, name: string): string {
  const value = field(body, name);
  if (typeof value === "string") return value;
  throw new ApiError(400, `The field "${name}" of the request must be a string.`);
}

/** Throws an ApiError unless the field is a non-negative integer. */
export function countField(body: unknown, name: string): number {
  const value = field(body, name);
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new ApiError(400, `The field "${name}" of the request must be a whole number.`);
}

/** Reads a field with `read`, unless it is absent. */
export function optionalField<T>(
  body: unknown,
  name: string,
  read: (body: unknown, name: string) => T,
): T | undefined {
  return field(body, name) === undefined ? undefined : read(body, name);
}

/** False if the field is absent. Throws an ApiError unless it is a boolean. */
export function flagField(body: unknown, name: string): boolean {
  const value = field(body, name) ?? false;
  if (typeof value === "boolean") return value;
  throw new ApiError(400, `The field "${name}" of the request must be true or false.`);
}
