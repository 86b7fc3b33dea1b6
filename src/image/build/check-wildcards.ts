import { readdir } from "node:fs/promises";
import { join, posix } from "node:path";
import { isAtLeast } from "./dockerfile/check-syntax.ts";
import { copiedPaths } from "./dockerfile/context-paths.ts";
import { type Instruction, parseError } from "./dockerfile/instructions.ts";

const mendedVersion = "1.38";

/**
 * Throws INVALID_ARGUMENT if a wildcard of COPY or ADD matches a name in `context` such as "[id].js". Older versions of
 * buildah read each match as a pattern once more, and silently leave such a file out.
 */
export async function checkWildcards(
  instructions: readonly Instruction[],
  context: string,
  version: string,
): Promise<void> {
  if (isAtLeast(version, mendedVersion)) return;
  for (const instruction of instructions) {
    for (const pattern of copiedPaths(instruction).filter((path) => /[*?[]/.test(path))) {
      const lost = (await matches(context, pattern)).find((path) => /[[\\]/.test(path));
      if (lost === undefined) continue;
      const problem = `copying ${lost} by a wildcard needs buildah ${mendedVersion} or later; this node has ${version}. Copy its folder instead`;
      throw parseError(instruction.line, problem);
    }
  }
}

async function matches(context: string, pattern: string): Promise<string[]> {
  let paths = [""];
  for (const part of posix.resolve("/", pattern.replaceAll('"', "")).slice(1).split("/")) {
    const below: string[] = [];
    for (const path of paths) {
      const names = await readdir(join(context, path)).catch(() => []);
      for (const name of names) if (fits(name, part)) below.push(join(path, name));
    }
    paths = below;
  }
  return paths;
}

// A range counts as any character. Each piece between two stars is taken at its first place, so nothing is tried twice.
function fits(name: string, part: string): boolean {
  const pieces = part
    .split("*")
    .map((piece) =>
      piece.replace(/\[.[^\]]*\]|\W/g, (token) =>
        token === "?" || token.length > 1 ? "." : `\\${token}`,
      ),
    );
  const last = pieces.length - 1;
  const source = pieces.map((piece, index) => {
    if (index === 0) return piece;
    return index === last ? `.*${piece}` : `(?=(.*?${piece}))\\${index}(?:)`;
  });
  return new RegExp(`^${source.join("")}$`, "s").test(name);
}
