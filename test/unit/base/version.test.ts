import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { engineVersion, skepVersion } from "../../../src/base/version.ts";
import { versionData } from "../../../src/daemon/node-info.ts";
import { versionJson } from "../../../src/rest/translate/node/system.ts";
import { describeNode } from "../../../src/worker/node-description.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";

const root = dirname(dirname(binaries.skep));

describe("versions", () => {
  it("come from package.json", () => {
    const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
    assert.equal(skepVersion, version);
  });

  it("begin with the version of Docker for clients of the Docker API", () => {
    assert.match(engineVersion, /^\d+\.\d+\.\d+\+skep\.\d+\.\d+\.\d+$/);
    assert.equal(versionJson(versionData(), "1.50", "1.24").Version, engineVersion);
    const description = describeNode({
      hostname: "host1",
      labels: {},
      dataPathAddress: "192.0.2.1",
      genericResources: [],
      trust: { rootPem: "", subject: new Uint8Array(), publicKey: new Uint8Array() },
    });
    assert.equal(description.engine?.engineVersion, engineVersion);
  });
});

describe("a Node that is too old", () => {
  for (const { version, isRefused } of [
    { version: "8.19.0", isRefused: true },
    { version: "18.19.0", isRefused: true },
    { version: "24.24.0", isRefused: true },
    { version: "26.14.0", isRefused: true },
    { version: "26.15.0", isRefused: false },
    { version: "27.0.0", isRefused: false },
  ]) {
    it(`is ${isRefused ? "refused with the way out" : "not seen in"} ${version}`, () => {
      const versions = JSON.stringify({ value: { node: version } });
      const program = `Object.defineProperty(process, "versions", ${versions}); require("./bin/check-node.cjs")`;
      const { status, stderr } = spawnSync(process.execPath, ["-e", program], {
        cwd: root,
        encoding: "utf8",
      });
      assert.equal(status, isRefused ? 1 : 0);
      if (isRefused) {
        assert.match(stderr, new RegExp(`needs Node 26\\.15 or later, this is ${version}`));
        assert.match(stderr, /Install a newer one/);
      }
    });
  }
});
