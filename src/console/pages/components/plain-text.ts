const esc = "\x1b";
const bell = "\x07";
/** The sequences of ECMA-48: CSI for colours and the cursor, OSC for titles and links, and the short ones. */
const sequences = new RegExp(`${esc}(\\[[0-?]*[ -/]*[@-~]|\\][^${bell}${esc}]*|[ -/]*[0-~])`, "g");

/** Strips escape sequences and control characters. For a progress bar redrawn with "\r", keeps only the final state. */
export function plainText(line: string): string {
  const text = line.replace(sequences, "").trimEnd();
  const finalState = text.slice(text.lastIndexOf("\r") + 1);
  return finalState.replace(/[^\P{Cc}\t\n]/gu, ""); // all control characters but tab and newline
}
