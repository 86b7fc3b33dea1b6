const names: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

// Control characters (C0, DEL, C1), line and paragraph separators, and characters that change the text direction.
const controlCharacters = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

/**
 * Makes untrusted text, such as a hostname or the error of a task, safe to print on one line. Characters that
 * would control the terminal or start a new line are escaped as `\x1b` or `\n`.
 */
export function escapeControl(text: string): string {
  return text.replace(controlCharacters, (char) => {
    const code = char.charCodeAt(0);
    const hex = code.toString(16);
    return names[char] ?? (code < 256 ? `\\x${hex.padStart(2, "0")}` : `\\u${hex}`);
  });
}

/** Like `escapeControl`, but keeps line breaks. */
export function escapeControlInLines(text: string): string {
  return text.split("\n").map(escapeControl).join("\n");
}

/**
 * Makes multi-line output safe to print, preserving tabs and line breaks. JSON stays valid: the control characters that
 * JSON allows unescaped (DEL and above) are written as JSON Unicode escapes.
 */
export function escapeOutput(text: string): string {
  return text.replace(controlCharacters, (char, index: number) => {
    if (char === "\t" || char === "\n" || text.startsWith("\r\n", index)) return char;
    const code = char.charCodeAt(0);
    return code < 0x20 ? escapeControl(char) : `\\u${code.toString(16).padStart(4, "0")}`;
  });
}
