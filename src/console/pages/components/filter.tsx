import { useState } from "preact/hooks";

/** Provides a search field, and a `matches` predicate that requires every typed word to occur in one of the texts. */
export function useFilter(label: string) {
  const [text, setText] = useState("");
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  return {
    active: words.length > 0,
    matches: (...texts: readonly (string | undefined)[]): boolean =>
      words.every((word) => texts.some((candidate) => candidate?.toLowerCase().includes(word))),
    field: (
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
    ),
  };
}
