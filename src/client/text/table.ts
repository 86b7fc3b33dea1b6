import { escapeControl } from "./escape-control.ts";

/** Formats rows under a header, with aligned columns like docker. Control characters are escaped. */
export function formatTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const escapedRows = rows.map((row) => row.map(escapeControl));
  const widths = header.map((title, column) =>
    Math.max(title.length, ...escapedRows.map((row) => row[column]?.length ?? 0)),
  );
  return [header, ...escapedRows]
    .map((row) =>
      row
        .map((cell, column) =>
          column === row.length - 1 ? cell : cell.padEnd((widths[column] ?? 0) + 3),
        )
        .join("")
        .trimEnd(),
    )
    .join("\n");
}
