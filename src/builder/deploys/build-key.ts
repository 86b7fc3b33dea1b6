import { createHash } from "node:crypto";
import { type Base, baseKeyOf } from "../bases/base-images.ts";

// A key is "INPUTS:NAME.ID.CREATED:…", with one such part for each base image. So a release also says what its images
// were built on, through leaders and clients of any version. Releases store keys, so none of this may change.

/** A key may have 256 characters. Further bases are part of INPUTS, so that any change of theirs makes a build. */
const listedBasesMax = 7;

export type KeyedBase = Pick<Base, "name" | "platform" | "isPulled"> & {
  readonly image: Pick<Base["image"], "id" | "created">;
};

/** Pure: the key of a build. `inputs` are JSON values for all that decides the image, besides its bases. */
export function buildKeyOf(inputs: unknown, bases: readonly KeyedBase[]): string {
  const parts = bases.map((base) => factsOf(base).join("."));
  const digest = digestOf(JSON.stringify([inputs, parts.slice(listedBasesMax)]), 32);
  return [digest, ...parts.slice(0, listedBasesMax)].join(":");
}

/** Pure: whether a stored key differs from `key`, which has these bases, at most in what registries mean by their tags. */
export function isSameButForPulls(
  stored: string,
  key: string,
  bases: readonly KeyedBase[],
): boolean {
  const [theirs, ours] = [stored.split(":"), key.split(":")];
  return ours.every((part, at) => part === theirs[at] || bases[at - 1]?.isPulled === true);
}

/** Pure: how a base compares with those of its name that the keys were built on; undefined if there are none. */
export function compareBase(
  base: KeyedBase,
  keys: readonly string[],
): "same" | "newer" | "not newer" | undefined {
  const [name, id, created] = factsOf(base);
  const timeOf = (text = "") => Number.parseInt(text, 36);
  const [newest] = keys
    .flatMap((key) => key.split(":").map((part) => part.split(".")))
    .filter(([other]) => other === name)
    .sort((a, b) => timeOf(b[2]) - timeOf(a[2]));
  if (newest === undefined) return undefined;
  if (newest[1] === id) return "same";
  return timeOf(created) > timeOf(newest[2]) ? "newer" : "not newer";
}

function factsOf(base: KeyedBase): [name: string, id: string, created: string] {
  const seconds = Math.floor(Date.parse(base.image.created) / 1000) || 0;
  const bounded = Math.min(Math.max(0, seconds), 36 ** 7 - 1);
  return [digestOf(baseKeyOf(base), 6), digestOf(base.image.id, 14), bounded.toString(36)];
}

function digestOf(text: string, length: number): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, length);
}
