import { editDistance } from "../../base/edit-distance.ts";

/** The mount options that restrict a task, by their spellings. */
const spellings = new Map([
  ["readonly", "ro"],
  ["size", "size"],
]);

/** For an unknown mount option, returns the restricting option that it resembles, such as "ro" for "read-only". */
export function intendedRestriction(option: string): string | undefined {
  const name = option.replace(/=.*/s, "").trim().toLowerCase();
  if (name === "ro") return name;
  const isSimilar = (spelling: string) =>
    Math.abs(spelling.length - name.length) <= 1 && editDistance(spelling, name) <= 1;
  return [...spellings].find(([spelling]) => isSimilar(spelling))?.[1];
}
