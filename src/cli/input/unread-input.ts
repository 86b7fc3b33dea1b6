import { fstatSync } from "node:fs";

/**
 * Whether standard input comes from a file with content, or from a shell's pipe. It reads nothing, because the input may
 * be meant for a loop around this command.
 */
export function hasUnreadInput(): boolean {
  const input = fstatSync(0);
  return input.isFIFO() || (input.isFile() && input.size > 0);
}
