import { noteSuffix, type Row, type Table, treatmentOf } from "../../../fields/field.ts";
import { setFields } from "../../../fields/set-fields.ts";
import { HttpError } from "../../http/http-error.ts";
import { fieldWithFlag } from "./flag-names.ts";

/** Further fields are only counted. */
const warningsMax = 20;
const shownLengthMax = 120;

/**
 * Pure: the warnings about the fields of a request that have no effect. Throws status 501 for a refused field. Some
 * libraries repeat the `query` in the body, which is no mistake.
 */
export function admitFields(table: Table, body: unknown, query = new URLSearchParams()): string[] {
  const warnings: string[] = [];
  let count = 0;
  for (const { path, value, row, isIdle } of setFields(table, body)) {
    if (isIdle) continue;
    const treatment = row === undefined ? "warned" : treatmentOf(row, value);
    if (treatment === "applied" || (row === undefined && query.has(path))) continue;
    if (row !== undefined && treatment === "refused") throw refusal(path, row, value);
    count += 1;
    if (count > warningsMax) continue;
    warnings.push(
      row === undefined
        ? `${shown(path)} is ignored: this daemon does not know it`
        : `${fieldWithFlag(shown(path))} is ignored${noteSuffix(row)}`,
    );
  }
  return count > warningsMax ? [...warnings, `${count - warningsMax} more are ignored`] : warnings;
}

function refusal(path: string, row: Row, value: unknown): HttpError {
  const asked = typeof value === "string" ? ` "${shown(value)}"` : "";
  const why = row.only === undefined ? noteSuffix(row) : `: use ${row.only.join(" or ")}`;
  return new HttpError(
    501,
    `${fieldWithFlag(shown(path))}${asked} is not supported by this daemon${why}`,
  );
}

// Clients print these texts as they are.
function shown(text: string): string {
  return text.slice(0, shownLengthMax).replaceAll(/\p{C}/gu, "?");
}
