import type { Tree } from "../load/tree.ts";
import { Problems } from "../problems.ts";
import { type Decode, decoder } from "./decode.ts";

/**
 * Wraps a decoder so that an invalid value is ignored with a warning. Use it for keys that the files of running stacks
 * may have with any value, and for `x-` keys, which users may use for their own purposes. An invalid value that
 * `mayProtect` something is a `DroppedEntry` instead, which a deploy refuses.
 */
export function lenient<T>(decode: Decode<T>, mayProtect?: (invalid: Tree) => boolean): Decode<T> {
  return decoder(decode.shape, (tree, path, problems) => {
    const captured = new Problems(problems.isComposeMode);
    const value = decode(tree, path, captured);
    for (const { location, message } of captured.warnings) problems.warn(location, message);
    for (const entry of captured.dropped) problems.drop(entry);
    for (const { location, message } of captured.errors) {
      if (mayProtect?.(tree)) problems.drop({ location, message });
      else problems.warn(location, `${path} is ignored: ${message.replace(`${path} `, "it ")}`);
    }
    return captured.errors.length === 0 ? value : undefined;
  });
}

/**
 * Like `lenient` for `skep stack deploy`, but strict for `skep deploy`, which rejects invalid values as Compose does.
 */
export function lenientInStacks<T>(
  decode: Decode<T>,
  mayProtect?: (invalid: Tree) => boolean,
): Decode<T> {
  return decoder(decode.shape, (tree, path, problems) =>
    (problems.isComposeMode ? decode : lenient(decode, mayProtect))(tree, path, problems),
  );
}
