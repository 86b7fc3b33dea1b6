import { parseAnswers } from "../../api/syntax/findings.ts";
import { errorMessage } from "../../base/errors.ts";
import { anyText, type Decode, decoder, list } from "../fields/decode.ts";

/** The top-level key that accepts findings of the change guard by name. */
export const acceptKey = "x-skep-accept";

/** Decodes the key's list. An item may hold several answers, as the label does. */
export const answerLists: Decode<string[][]> = list(
  decoder("the name of a finding", (tree, path, problems) => {
    try {
      return parseAnswers(path, anyText(tree, path, problems) ?? "");
    } catch (error) {
      problems.error(tree.location, errorMessage(error));
      return undefined;
    }
  }),
);
