import { randomBytes, randomInt } from "node:crypto";

/** The source of random numbers, except for keys. Tests and simulations pass a seeded one. */
export interface Random {
  /** A float in [0, 1). */
  float(): number;
  bytes(count: number): Uint8Array;
}

/** The cryptographic random number generator of the system. */
export const systemRandom: Random = {
  // `randomInt` needs a range below 2^48.
  float: () => randomInt(2 ** 47) / 2 ** 47,
  bytes: (count) => randomBytes(count),
};

/** A random integer from `min` to `max`. */
export function randomInteger(random: Random, min: number, max: number): number {
  return min + Math.floor(random.float() * (max - min + 1));
}

/** Up to `count` of the items, in random order. */
export function randomSample<T>(random: Random, items: readonly T[], count: number): T[] {
  const rest = [...items];
  return Array.from({ length: Math.min(count, rest.length) }, () =>
    rest.splice(randomInteger(random, 0, rest.length - 1), 1),
  ).flat();
}
