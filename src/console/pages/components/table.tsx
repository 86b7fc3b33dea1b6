import type { ComponentChildren } from "preact";
import { none } from "./values.tsx";

/** The content of each column, by its heading. */
export type Columns<T> = Readonly<Record<string, (row: T) => ComponentChildren>>;

interface Props<T> {
  readonly label: string;
  readonly rows: readonly T[];
  readonly keyOf: (row: T) => string;
  readonly columns: Columns<T>;
}

/** On a phone, each row becomes a block that repeats the headings, and leaves out cells without a value. */
export function Table<T>({ label, rows, keyOf, columns }: Props<T>) {
  return (
    <table class="table" aria-label={label}>
      <thead>
        <tr>
          {Object.keys(columns).map((heading) => (
            <th key={heading}>{heading}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {Object.entries(columns).map(([heading, cell]) => {
              const content = cell(row);
              return (
                <td key={heading} data-heading={heading} data-none={content === none || undefined}>
                  {content}
                </td>
              );
            })}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** A table in its own card; renders nothing if there are no rows. `more` is shown below the table. */
export function TableCard<T>({ more, ...table }: Props<T> & { readonly more?: ComponentChildren }) {
  if (table.rows.length === 0) return null;
  return (
    <div class="card">
      <Table {...table} />
      {more}
    </div>
  );
}
