import { judgeLine, type LineState } from "../../../../src/project/variables/fill/judge-line.ts";
import { table } from "../../../support/tables.ts";

const usual: LineState = {
  line: "edited",
  store: "deployed",
  agrees: false,
  agreed: true,
  isReplaced: false,
  isKnownSource: true,
};

table(
  "a line of a private file",
  (state: Partial<LineState>) => judgeLine({ ...usual, ...state }),
  {
    "that the store has too": [{ agrees: true }, "same"],
    "that is unchanged": [{ line: "unchanged", agreed: false }, "keep"],
    "that is edited": [{ agreed: false, store: "chosen" }, "apply"],
    "that is edited back": [{ isReplaced: true }, "apply"],
    "that is edited to what others have replaced": [{ isReplaced: true, agreed: false }, "keep"],
    "that is deleted": [{ line: "deleted" }, "apply"],
    "that is deleted after another's change": [{ line: "deleted", agreed: false }, "keep"],
    "that is deleted after an import": [{ line: "deleted", store: "chosen" }, "keep"],
    "that is new": [{ line: "new", store: "none" }, "apply"],
    "that comes from a new source": [{ line: "new", store: "none", isKnownSource: false }, "claim"],
    "that is new, and replaces another's": [{ line: "new" }, "claim"],
    "that is new, and outdated": [{ line: "new", isReplaced: true }, "keep"],
    "that is new, and differs from `skep env`": [{ line: "new", store: "chosen" }, "keep"],
    "that has what was removed": [{ line: "new", store: "unset", isReplaced: true }, "keep"],
    "that gives a removed variable another value": [{ line: "new", store: "unset" }, "apply"],
  },
);
