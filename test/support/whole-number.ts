import assert from "node:assert/strict";

/** The value of an environment variable such as SKEP_TEST_SEED. */
export function wholeNumber(variable: string, otherwise: number): number {
  const text = process.env[variable] ?? String(otherwise);
  assert.match(text, /^\d{1,9}$/, `${variable} must be a whole number`);
  return Number(text);
}
