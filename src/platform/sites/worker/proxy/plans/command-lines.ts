/** A line of commands must fit HAProxy's buffer of 16 KiB. */
const lineMax = 8000;

/** Packs commands into as few lines as possible. */
export function joinCommands(commands: readonly string[]): string[] {
  const lines: string[] = [];
  for (const command of commands) {
    const last = lines.at(-1);
    if (last === undefined || last.length + command.length >= lineMax) lines.push(command);
    else lines[lines.length - 1] = `${last};${command}`;
  }
  return lines;
}
