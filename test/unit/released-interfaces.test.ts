import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Interfaces, interfacesOfThisVersion } from "../support/released/interfaces.ts";
import { releasedFolder } from "../support/testdata.ts";

/** A flag that a released version refused may work by now. */
const mayGo = /^refused: /;

describe("interfaces of released versions", () => {
  for (const version of readdirSync(releasedFolder)) {
    it(`are all there: ${version}`, async () => {
      const file = join(releasedFolder, version, "interfaces.json");
      const released = JSON.parse(readFileSync(file, "utf8")) as Interfaces;
      const now = await interfacesOfThisVersion();
      for (const kind of ["commands", "daemonOptions", "routes"] as const) {
        assert.ok(released[kind].length > 20, `${version} had ${kind}`);
        const present = new Set(now[kind]);
        const missing = released[kind].filter((name) => !present.has(name) && !mayGo.test(name));
        assert.deepEqual(missing, [], kind);
      }
    });
  }
});
