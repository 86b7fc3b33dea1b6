import { readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../cluster/test-daemon.ts";

/** The code blocks in a section of README.md or another document, each as a list of lines. */
export function readmeCommands(heading: string, file = "README.md"): string[][] {
  const text = readFileSync(join(projectRoot, file), "utf8");
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`${file} has no section "${heading}"`);
  return Array.from(section.matchAll(/^```\w*\n(.*?)^```$/gms), ([, block = ""]) =>
    block.split("\n").filter((line) => line !== ""),
  );
}
