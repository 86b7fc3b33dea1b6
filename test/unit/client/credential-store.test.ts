import assert from "node:assert/strict";
import { findCredentials } from "../../../src/client/connection/credential-store.ts";
import { registryAuthOf } from "../../../src/client/connection/registry-auth.ts";

describe("stored credentials", () => {
  const table = [
    { key: "https://index.docker.io/v1/", image: "docker.io/me/app", want: true },
    { key: "docker.io", image: "index.docker.io/me/app", want: true },
    { key: "http://r.test:5000/v2/", image: "r.test:5000/app", want: true },
    { key: "r.test", image: "r.test:5000/app", want: false },
    { key: "https://index.docker.io/v1/refresh-token", image: "app", want: false },
  ];
  for (const { key, image, want } of table) {
    it(`for ${key} are ${want ? "" : "not "}used for ${image}`, () => {
      const config = JSON.stringify({ auths: { [key]: { auth: btoa("ann:x") } } });
      assert.equal(registryAuthOf(config, image) !== undefined, want);
    });
  }

  it("name the helper that is missing", () => {
    assert.throws(
      () => findCredentials({ credsStore: "absent" }, "r.test"),
      /docker-credential-absent is not installed/,
    );
  });
});
