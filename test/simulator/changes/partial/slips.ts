import assert from "node:assert/strict";
import { type Inputs, without } from "./inputs.ts";
import { overrideFile, productionEnvFile, variables } from "./project.ts";

/** For each file or shell variable that only one of two deploys has: the inputs of `next` without that difference. */
export function differingSources(last: Inputs, next: Inputs): Map<string, Inputs> {
  const sources = new Map<string, Inputs>();
  if (last.hasOverride !== next.hasOverride)
    sources.set(overrideFile, { ...next, hasOverride: last.hasOverride });
  if (last.hasEnvFile !== next.hasEnvFile)
    sources.set(productionEnvFile, { ...next, hasEnvFile: last.hasEnvFile });
  for (const name of variables) {
    const value = last.shell[name];
    if (value !== next.shell[name])
      sources.set(name, {
        ...next,
        shell: value ? { ...next.shell, [name]: value } : without(next.shell, name),
      });
  }
  return sources;
}

/** A warning must name the source, or a variable that it has changed. */
export function checkWarned(
  warnings: readonly string[],
  source: string,
  changed: readonly string[] = [],
): void {
  assert.ok(
    [source, ...changed].some((name) => warnings.join().includes(name)),
    `a slip has no warning: ${source}`,
  );
}

/** A refusal must have come first, which asks for the file's answer. */
export function checkRefused(warnings: readonly string[], file: string): void {
  assert.ok(warnings.join().includes(`--accept file:${file}`), `a slip is not refused: ${file}`);
}

export function checkNotWarned(warnings: readonly string[], excused: readonly string[]): void {
  const names = [overrideFile, ".env", ...variables].filter((name) => !excused.includes(name));
  for (const text of warnings)
    assert.ok(!names.some((name) => text.includes(name)), `an ordinary deploy warns: ${text}`);
}
