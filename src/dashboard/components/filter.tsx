import { useState } from "preact/hooks";

/** A search field, and a test of whether some texts contain all the words in it. */
export function useFilter(label: string) {
  const [text, setText] = useState("");
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  return {
    active: words.length > 0,
    matches: (...texts: readonly (string | undefined)[]): boolean =>
      words.every((word) => texts.some((each) => each?.toLowerCase().includes(word))),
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
