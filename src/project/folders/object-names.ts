import { suffixOfPath, wordsOfPath } from "../../api/syntax/project-files/path-names.ts";
import { invalidArgument } from "../../base/errors.ts";
import { objectName, scopedName } from "../names.ts";
import type { StackModel } from "../schema/stack-model.ts";
import type { Memory } from "./memory.ts";
import type { Source } from "./sources.ts";

const secretNameMax = 64;

/** Pure: "shop_data-db" for ./data/db, with a suffix if another volume has that name. Throws INVALID_ARGUMENT. */
export function volumeNames(
  stack: string,
  model: StackModel,
  roots: readonly Source[],
  memory: Memory,
): Map<Source, string> {
  const declared = Object.entries(model.volumes).map(([key, one]) => objectName(stack, key, one));
  const taken = new Set([...memory.takenNames, ...declared.map((name) => name.toLowerCase())]);
  const names = new Map<Source, string>();
  for (const root of roots) {
    const plain = scopedName(stack, wordsOfPath(root.label));
    const suffixed = `${plain}-${suffixOfPath(root.label)}`;
    const needsSuffix = taken.has(plain.toLowerCase()) || memory.unclaimedNames.has(suffixed);
    const name = memory.volumes.get(root.path)?.name ?? (needsSuffix ? suffixed : plain);
    if (declared.includes(name)) {
      const message = `mount ${root.shown}: it is the volume ${name}, which the file also defines; give that one another name, or mount it in place of ${root.shown}`;
      throw invalidArgument(message);
    }
    taken.add(name.toLowerCase());
    names.set(root, name);
  }
  return names;
}

/** Pure: the name of the secret with a source's files. Its suffix comes from the path, and not from the content. */
export function secretNameOf(stack: string, source: Source): string {
  const suffix = `-${suffixOfPath(source.label)}`;
  const room = Math.max(0, secretNameMax - scopedName(stack, suffix).length);
  return scopedName(stack, wordsOfPath(source.label).slice(0, room) + suffix);
}
