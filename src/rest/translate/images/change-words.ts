import type { Variables } from "../../../api/syntax/variables/substitute.ts";
import { tryJson } from "../../../base/json-field.ts";
import { badRequest } from "../../http/http-error.ts";

/** Matches $NAME, ${NAME}, ${NAME:-default} and ${NAME:+alternative}. */
const variable = /\$(?:(\w+)|\{(\w+)(?::([-+])([^}]*))?\})/.source;
/** Inside double quotes: an escape or a variable. */
const inQuotes = new RegExp(String.raw`\\(["\\$])|${variable}`, "g");
/** An escape, a variable, a single- or double-quoted string, or an unclosed quote. */
const outsideQuotes = new RegExp(
  String.raw`\\(.)|${variable}|'([^']*)'|"((?:[^"\\]|\\.)*)"|["']`,
  "g",
);

/** Splits the arguments of a Dockerfile instruction at the blanks outside quotes. The quotes stay in the words. */
export function splitWords(text: string): string[] {
  return text.match(/(?:\\.|'[^']*'|"(?:[^"\\]|\\.)*"|\S)+/g) ?? [];
}

/** Removes quotes and replaces variables by their values, as a Dockerfile does. Throws status 400. */
export function expandWord(word: string, variables: Variables): string {
  const lookUp = (name: string, operator?: string, operand = ""): string => {
    const value = variables(name) ?? "";
    if (operator === "+") return value === "" ? "" : operand;
    return value || operand;
  };
  const replace = (found: string, ...groups: (string | undefined)[]): string => {
    const [escaped, bare, braced, operator, operand, singleQuoted, doubleQuoted] = groups;
    const name = bare ?? braced;
    if (name !== undefined) return lookUp(name, operator, operand?.replace(inQuotes, replace));
    const text = escaped ?? singleQuoted ?? doubleQuoted?.replace(inQuotes, replace);
    if (text === undefined) throw badRequest(`the quote ${found} is not closed`);
    return text;
  };
  return word.replace(outsideQuotes, replace);
}

/** Reads the JSON form of an instruction's arguments. Undefined when they are in another form. */
export function jsonWords(text: string): string[] | undefined {
  const value = tryJson(text);
  return Array.isArray(value) && value.every((word) => typeof word === "string")
    ? value
    : undefined;
}
