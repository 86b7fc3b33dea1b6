import { isDeepStrictEqual } from "node:util";

type Options = Readonly<Record<string, string>>;

/** Whether a request names other driver options than a volume has. One without options takes the volume as it is. */
export function hasOtherOptions(present: Options, asked: Options): boolean {
  return Object.keys(asked).length > 0 && !isDeepStrictEqual({ ...present }, { ...asked });
}
