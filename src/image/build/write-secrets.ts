import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BuildSource } from "../../model/images/build-request.ts";
import { type Instruction, parseError } from "./dockerfile/instructions.ts";
import { mountsOf, variableSuffix } from "./dockerfile/mounts.ts";

/** Secrets are kept in memory. BuildKit has the same limit for one secret. */
const secretBytesMax = 500 * 1024;
const secretsMax = 256;

/**
 * Fetches the secrets that these instructions mount, writes each to `folder/secret-ID`, and returns their ids. Throws
 * INVALID_ARGUMENT for a wrong id, and if the client offers an ssh agent that a step wants.
 */
export async function writeSecrets(
  instructions: readonly Instruction[],
  source: Pick<BuildSource, "secret" | "hasSshAgent">,
  folder: string,
): Promise<string[]> {
  const written = new Set<string>();
  for (const instruction of instructions) {
    const refusal = (problem: string) => parseError(instruction.line, problem);
    for (const mount of mountsOf(instruction)) {
      const id = mount.get("id") ?? "default";
      if (mount.get("type") === "ssh" && (await source.hasSshAgent(id))) {
        throw refusal("Skep's builder does not support --ssh; pass a key with --secret instead");
      }
      if (mount.get("type") !== "secret" || written.has(id)) continue;
      if (!/^(?!\.+$)[\w.-]{1,200}$/.test(id)) {
        throw refusal(`invalid id of a secret: "${id}"; use letters, digits, "_", "." and "-"`);
      }
      const variable = variableSuffix.exec(id)?.[1];
      const bytes = await source.secret(id.replace(variableSuffix, ""));
      if (bytes === undefined) continue;
      if (bytes.length > secretBytesMax || written.size >= secretsMax) {
        throw refusal(`a build may have ${secretsMax} secrets of ${secretBytesMax} bytes each`);
      }
      // The runtime's wrapper adds a variable to the step's JSON as it is.
      const content = variable ? JSON.stringify(`${variable}=${Buffer.from(bytes)}`) : bytes;
      await writeFile(join(folder, `secret-${id}`), content);
      written.add(id);
    }
  }
  return [...written];
}
