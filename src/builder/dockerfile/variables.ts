import { applyPattern } from "./patterns.ts";
import { type Effort, refusal } from "./refusals.ts";
import { type Parts, parseWord, type Variable, type WordSyntax } from "./word-parts.ts";

export interface Expansion extends WordSyntax {
  readonly variables: Pick<ReadonlyMap<string, string>, "get">;
  readonly effort: Effort;
}

/** Pure: removes the quotes of a word, and replaces its variables. Throws INVALID_ARGUMENT. */
export function expandWord(word: string, expansion: Expansion): string {
  return /[$"'`\\]/.test(word) ? joined(parseWord(word, expansion), expansion) : word;
}

function joined(parts: Parts, expansion: Expansion): string {
  let text = "";
  for (const part of parts) {
    const value = typeof part === "string" ? part : substitute(part, expansion);
    expansion.effort.spend(value.length);
    text += value;
  }
  return text;
}

function substitute(variable: Variable, expansion: Expansion): string {
  const { name, operator } = variable;
  const given = expansion.variables.get(name);
  const value = given ?? "";
  const operand = () => joined(variable.operand, expansion);
  const isSet = operator.startsWith(":") ? value !== "" : given !== undefined;
  switch (operator.replace(":", "")) {
    case "":
      return value;
    case "-":
      return isSet ? value : operand();
    case "+":
      return isSet ? operand() : "";
    case "?": {
      if (isSet) return value;
      const usual = `is not allowed to be ${given === undefined ? "unset" : "empty"}`;
      throw refusal(`${name}: ${operand().slice(0, 1000) || usual}`);
    }
    default: {
      const replacement = joined(variable.replacement, expansion);
      return applyPattern(value, { operator, pattern: operand(), replacement }, expansion.effort);
    }
  }
}
