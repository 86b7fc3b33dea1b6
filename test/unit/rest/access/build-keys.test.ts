import assert from "node:assert/strict";
import { withMarkedKey, withPlainKey } from "../../../../src/rest/access/stack/build-keys.ts";

describe("the build keys of a deployer", () => {
  const known = [{ key: "k", reference: "shop-db@sha256:1", architecture: "amd64", tags: [] }];
  const stored = (buildKey: string, image: string) =>
    withMarkedKey({ buildKey, spec: { task: { container: { image } } } }, known).buildKey;

  for (const [what, key, image, expected] of [
    ["an administrator's key with another image", "k", "shop-db@sha256:2", "deployer:k"],
    ["a new key", "n", "shop-db@sha256:1", "deployer:n"],
    ["the key and the image of an administrator's release", "k", "shop-db@sha256:1", "k"],
    ["no key", "", "redis:7", ""],
  ] as const) {
    it(`store ${what} as "${expected}"`, () => assert.equal(stored(key, image), expected));
  }

  it("match again in a deployer's build", () => {
    const keys = ["k", "deployer:n"].map(
      (key) => withPlainKey({ key, reference: "", architecture: "", tags: [] }).key,
    );
    assert.deepEqual(keys, ["k", "n"]);
  });
});
