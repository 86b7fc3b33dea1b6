import { must } from "../../../src/base/assert.ts";
import type { Random } from "../../../src/base/random.ts";

export function pick<T>(random: Random, items: readonly T[]): T {
  return must(items[Math.floor(random.float() * items.length)], "an item");
}
