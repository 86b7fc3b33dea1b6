import { Problems } from "../problems.ts";
import { type Decode, decoder } from "./decode.ts";

/**
 * Ignores an invalid value with a warning. It is for keys that an earlier version ignored, since files with any value
 * there must still deploy, and for `x-` keys, which may be the user's own.
 */
export function lenient<T>(decode: Decode<T>): Decode<T> {
  return decoder(decode.shape, (tree, path, problems) => {
    const own = new Problems(problems.isUp);
    const value = decode(tree, path, own);
    for (const { location, message } of own.warnings) problems.warn(location, message);
    for (const { location, message } of own.errors) {
      problems.warn(location, `${path} is ignored: ${message.replace(`${path} `, "it ")}`);
    }
    return own.errors.length === 0 ? value : undefined;
  });
}

/** The same, except for `skep deploy`, which has always refused such a value, as Compose does. */
export function lenientInStacks<T>(decode: Decode<T>): Decode<T> {
  return decoder(decode.shape, (tree, path, problems) =>
    (problems.isUp ? decode : lenient(decode))(tree, path, problems),
  );
}
