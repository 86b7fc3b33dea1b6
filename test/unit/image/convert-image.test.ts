import assert from "node:assert/strict";
import type { StoredImage } from "../../../src/image/image-index.ts";
import { convertImage } from "../../../src/image/migrations/convert-image.ts";

describe("an entry of a stored image index", () => {
  const copied = { tags: ["app:1"], tagOrigins: { "app:1": { kind: "copied", atMs: 5 } } } as const;
  const table: { name: string; given: Partial<StoredImage>; want: Partial<StoredImage> }[] = [
    {
      name: "gets the origins of its tags from its digests",
      given: { tags: ["app:1", "mine:1"], digests: ["app@sha256:d"] },
      want: {
        tagOrigins: { "app:1": { kind: "pulled", atMs: 0 }, "mine:1": { kind: "made", atMs: 0 } },
        isSpare: false,
      },
    },
    { name: "is spare if all its tags were copied", given: copied, want: { isSpare: true } },
    { name: "is not spare without tags", given: {}, want: { tagOrigins: {}, isSpare: false } },
    { name: "is unchanged if it is complete", given: { ...copied, isSpare: false }, want: {} },
  ];
  for (const { name, given, want } of table) {
    it(name, () => {
      const stored = { id: "i", layers: [], tags: [], digests: [], ...given };
      assert.deepEqual(convertImage(stored), { ...stored, ...want });
    });
  }
});
