import { editDistance } from "../../base/edit-distance.ts";

const spelling = "readonly";

/** Whether an unknown mount option is probably meant as "ro", such as "read-only". */
export function resemblesReadOnly(option: string): boolean {
  const name = option.replace(/=.*/s, "").trim().toLowerCase();
  if (name === "ro") return true;
  return Math.abs(spelling.length - name.length) <= 1 && editDistance(spelling, name) <= 1;
}
