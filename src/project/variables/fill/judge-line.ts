/** One variable of a private env file. */
export interface LineState {
  /** What has happened to the line since the file was last deployed from this checkout. */
  readonly line: "new" | "unchanged" | "edited" | "deleted";
  /** What the store has: nothing, a trace of a removal, a deploy's value, or what `skep env` has chosen. */
  readonly store: "none" | "unset" | "deployed" | "chosen";
  /** The store has what the file has. */
  readonly agrees: boolean;
  /** The store has what the file had at that last deploy. */
  readonly agreed: boolean;
  /** The store has had the line's value, and has replaced it. */
  readonly isReplaced: boolean;
  /** The stack has had this file from this checkout. */
  readonly isKnownSource: boolean;
}

/** "keep" leaves the store as it is. "claim" applies the line, but needs an answer. */
export type Verdict = "same" | "keep" | "apply" | "claim";

export function judgeLine(state: LineState): Verdict {
  if (state.agrees) return "same";
  switch (state.line) {
    case "unchanged":
      return "keep";
    case "edited":
      // The file may have got a value from a colleague, which has been replaced before this checkout deployed it.
      return state.isReplaced && !state.agreed ? "keep" : "apply";
    case "deleted":
      if (!state.agreed || state.store !== "deployed") return "keep";
      return state.isKnownSource ? "apply" : "claim";
    case "new":
      return judgeNewLine(state);
  }
}

function judgeNewLine({ store, isReplaced, isKnownSource }: LineState): Verdict {
  if (store === "chosen" || (store !== "none" && isReplaced)) return "keep";
  return isKnownSource && store !== "deployed" ? "apply" : "claim";
}
