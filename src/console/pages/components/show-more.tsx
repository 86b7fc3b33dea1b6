import { useState } from "preact/hooks";

const moreRows = 100;

/** The first rows of a long list, and a button for more of them. */
export function useFirstRows<T>(all: readonly T[], firstRows: number) {
  const [limit, setLimit] = useState(firstRows);
  return {
    rows: all.slice(0, limit),
    more: all.length > limit && (
      <button type="button" onClick={() => setLimit(limit + moreRows)}>
        Show more of all {all.length}
      </button>
    ),
  };
}
