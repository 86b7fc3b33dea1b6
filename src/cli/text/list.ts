import { type ClusterError, errorMessage, invalidArgument } from "../../base/errors.ts";
import { Template } from "../../base/template/template.ts";
import { escapeControl, escapeOutput } from "../../client/text/escape-control.ts";
import { formatTable } from "../../client/text/table.ts";

/**
 * The title of a column and its field name in `--format`. Hidden columns and flags appear only in `--format`. Flags are
 * booleans there, like docker's.
 */
export type Column =
  | readonly [title: string, field: string]
  | readonly [title: string, field: string, kind: "hidden" | "flag"];

/** The help text of `--format` for lists. */
export const formatHelp =
  "table, json, or a Go template: '{{.ID}} {{.Name}}', 'table {{.ID}}\\t{{.Name}}'";

/**
 * Formats rows as a table, as one JSON object on each line, or with a template over the fields. The word `table` before
 * a template makes an aligned table with titles. Throws INVALID_ARGUMENT for an unknown field or format.
 */
export function formatList(
  columns: readonly Column[],
  rows: readonly (readonly string[])[],
  format = "table",
): string {
  if (format === "table") return plainTable(columns, rows);
  const objects = rows.map((row) => objectOf(columns, row));
  if (format === "json") return objects.map((object) => JSON.stringify(object)).join("\n");
  const aligned = format.startsWith("table ");
  const source = templateOf(format);
  const template = formatTemplate(source);
  // JSON escapes control characters itself.
  const texts = /\bjson\b/.test(source)
    ? objects
    : rows.map((row) => objectOf(columns, row.map(escapeControl)));
  const lines = texts.map((object) => renderRow(template, object, format));
  if (!aligned) return lines.join("\n");
  const titles = Object.fromEntries(columns.map(([title, field]) => [field, title]));
  return formatTable(
    renderHeader(source, titles).split("\t"),
    lines.map((line) => line.split("\t")),
  );
}

// An unknown field is detected only when the template is rendered.
function renderRow(template: Template, object: unknown, format: string): string {
  try {
    return template.render(object);
  } catch (error) {
    throw wrongFormat(format, errorMessage(error));
  }
}

/** Throws INVALID_ARGUMENT for an invalid `--format`. Called before the request for the rows. */
export function checkFormat(format = "table"): void {
  if (format !== "table" && format !== "json") formatTemplate(templateOf(format));
}

function templateOf(format: string): string {
  const source = format.startsWith("table ") ? format.slice("table ".length) : format;
  if (isTemplate(source)) return source;
  throw wrongFormat(format, `it must be ${formatHelp}`);
}

/**
 * Parses the template of `--format`, with escapes for tab and newline. `missing` says whether an unknown field is an
 * error or prints "<no value>", as in Go. Throws INVALID_ARGUMENT.
 */
export function formatTemplate(source: string, missing: "error" | "no value" = "error"): Template {
  try {
    return new Template(preprocessTemplate(source), {
      missing,
      escapeOutput,
      functions: { label: labelOf },
    });
  } catch (error) {
    throw wrongFormat(source, errorMessage(error));
  }
}

/**
 * Whether `--format` is a template. Its output is printed raw: values are already escaped, and the template itself may
 * contain colour codes.
 */
export function isTemplate(format: string | undefined): boolean {
  return format?.includes("{{") ?? false;
}

function wrongFormat(format: string, problem: string): ClusterError {
  return invalidArgument(`invalid argument "${format}" for --format: ${problem}`);
}

// Docker has a method `.Label "KEY"`; here it becomes a function call on the Labels column.
function preprocessTemplate(source: string): string {
  return source
    .replaceAll("\\t", "\t")
    .replaceAll("\\n", "\n")
    .replaceAll(/\.Label\s+("(?:[^"\\]|\\.)*")/g, "label .Labels $1");
}

function labelOf(labels: unknown, key: unknown): string {
  const start = `${String(key)}=`;
  const found = String(labels)
    .split(",")
    .find((text) => text.startsWith(start));
  return found?.slice(start.length) ?? "";
}

// The header comes from rendering the template with the titles. Functions leave the titles unchanged.
function renderHeader(source: string, titles: Readonly<Record<string, string>>): string {
  const identity = (value: unknown): unknown => value;
  const last = (...args: readonly unknown[]): unknown => args.at(-1);
  const passThrough = ["json", "upper", "lower", "title", "truncate", "split", "join", "pad"];
  const functions = Object.fromEntries(passThrough.map((name) => [name, identity]));
  // The title of a label column is the last part of the label's key.
  const label = (_labels: unknown, key: unknown): string =>
    String(key).replace(/^.*\./, "").replaceAll(/[-_]/g, " ");
  return new Template(preprocessTemplate(source), {
    functions: { ...functions, printf: last, label },
  }).render(titles);
}

function plainTable(columns: readonly Column[], rows: readonly (readonly string[])[]): string {
  const visibleIndexes = columns.flatMap(([, , kind], index) =>
    kind === undefined ? [index] : [],
  );
  return formatTable(
    visibleIndexes.map((index) => columns[index]?.[0] ?? ""),
    rows.map((row) => visibleIndexes.map((index) => row[index] ?? "")),
  );
}

function objectOf(
  columns: readonly Column[],
  row: readonly string[],
): Record<string, string | boolean> {
  return Object.fromEntries(
    columns.map(([, field, kind], index) => {
      return [field, kind === "flag" ? row[index] === "true" : (row[index] ?? "")];
    }),
  );
}
