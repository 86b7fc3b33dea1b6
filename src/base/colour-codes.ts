const esc = "\x1b";
/** ECMA-48's SGR, and what `grep --color` and `tput sgr0` write beside it. */
const codes = new RegExp(`${esc}(?:\\[([\\d;:]{0,64})m|\\[K|\\(B)`, "g");

/** Pure: the texts between those sequences. Each odd index has the parameters of an SGR, or undefined for the others. */
export function splitAtColours(text: string): (string | undefined)[] {
  return text.split(codes);
}

/** Pure: a text without the escape sequences for colours and styles. */
export function withoutColours(text: string): string {
  return text.includes(esc) ? text.replace(codes, "") : text;
}
