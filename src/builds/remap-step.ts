import { resolve } from "node:path";
import { must } from "../base/assert.ts";
import { errorMessage } from "../base/errors.ts";
import { type BundleRemap, remapBundle } from "../runtime/userns/remap-bundle.ts";

/** With this first argument, skepd only prepares a RUN instruction, for which it must be in buildah's namespaces. */
export const remapStepArgument = "remap-build-step";

/** The command that moves a RUN instruction into the containers' user namespace. */
export function remapStepCommand(remap: BundleRemap): string[] {
  const program = resolve(must(process.argv[1], "the daemon's program"));
  return [process.execPath, program, remapStepArgument, JSON.stringify(remap)];
}

/** Carries out that command. */
export async function remapStep(): Promise<void> {
  try {
    await remapBundle(JSON.parse(process.argv[3] ?? ""));
  } catch (error) {
    process.stderr.write(`cannot remap the users of a build step: ${errorMessage(error)}\n`);
    process.exitCode = 1;
  }
}
