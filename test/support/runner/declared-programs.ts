import { execFileSync } from "node:child_process";
import { basename } from "node:path";
import { requiredPrograms } from "./requirements.ts";
import { tierOf } from "./tiers.ts";

/** The names of the programs that one process with these files may call. Undefined if their tier allows all. */
export function declaredPrograms(files: readonly string[]): string[] | undefined {
  const tiers = files.map(tierOf);
  if (tiers.some((tier) => tier !== "fast" && tier !== "smoke")) return undefined;
  const group = programsOfGroup(tiers.includes("smoke") ? "test" : "essential");
  const ofNode = ["node", basename(process.execPath), "npm"];
  return [...new Set([...ofNode, ...group, ...files.flatMap(requiredPrograms)])];
}

/** The names of the programs in a group of scripts/install-deps. */
export function programsOfGroup(group: string): string[] {
  const lines = execFileSync("scripts/install-deps", ["--list", group], { encoding: "utf8" });
  return lines
    .trim()
    .split("\n")
    .map((path) => basename(path));
}
