import assert from "node:assert/strict";
import {
  buildKeyOf,
  compareBase,
  isSameIgnoringPulledBases,
} from "../../../src/builder/deploys/build-key.ts";
import { isSingleDigestKey } from "../../../src/model/images/single-digest-key.ts";

const platform = { os: "linux", architecture: "amd64" };
const base = (year: number, isPulled = true, name = "debian") => ({
  name,
  platform,
  isPulled,
  image: { id: `id ${year}`, created: `${year}-01-01T00:00:00Z` },
});
const stored = buildKeyOf("files", [base(2025)]);

describe("the key of a deploy's image", () => {
  for (const [name, inputs, given, want] of [
    ["nothing has changed", "files", base(2025, false), true],
    ["a registry's tag has moved", "files", base(2026), true],
    ["this node has pulled the tag earlier", "files", base(2024), true],
    ["somebody has made another base", "files", base(2026, false), false],
    ["a file has changed", "other", base(2025), false],
  ] as const) {
    it(`${want ? "holds" : "does not hold"} if ${name}`, () =>
      assert.equal(isSameIgnoringPulledBases(stored, buildKeyOf(inputs, [given]), [given]), want));
  }

  it("says what the image was built on", () => {
    const bases = [
      base(2024),
      base(2025, true, "docker.io/library/debian:latest"),
      base(2026),
      base(2024, true, "alpine"),
    ];
    const keys = [buildKeyOf("", [base(2024)]), stored, "0".repeat(64)];
    assert.deepEqual(
      bases.map((one) => compareBase(one, keys)),
      ["not newer", "same", "newer", undefined],
    );
  });

  it("fits into a release with any number of bases, and covers them all", () => {
    const keyWith = (last: number) => buildKeyOf("", [...Array(20).fill(base(9999)), base(last)]);
    assert.ok(keyWith(2025).length <= 256 && !isSingleDigestKey(keyWith(2025)));
    assert.notEqual(keyWith(2025), keyWith(2026));
  });
});
