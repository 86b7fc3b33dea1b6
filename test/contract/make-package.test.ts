import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { debArchive } from "../../src/cli/node/package/deb-archive.ts";
import { downloadFiles } from "../../src/cli/node/package/download.ts";
import { tempFolder } from "../support/folders.ts";
import { replaceEnvironment } from "../support/programs/replace-environment.ts";

describe("the making of the package, on a machine without npm, zstd and dpkg", () => {
  const env = { ...process.env };
  let folder: string;
  let restore: () => void;

  beforeEach(() => {
    folder = tempFolder("make");
    restore = replaceEnvironment({ PATH: folder, XDG_CACHE_HOME: folder });
  });

  afterEach(() => restore());

  it("writes an archive that dpkg reads", async () => {
    const control = new Map([["control", Buffer.from("Package: skep\nVersion: 1\n")]]);
    const data = new Map([
      ["usr/bin/skep", Buffer.from("#!/bin/sh\n")],
      ["usr/note", Buffer.from("odd")],
      ["etc/skep/", Buffer.alloc(0)],
    ]);
    const file = join(folder, "skep.deb");
    writeFileSync(file, await debArchive(control, data, new Date(0)));
    const listed = execFileSync("dpkg-deb", ["-c", file], { env, encoding: "utf8" });
    assert.deepEqual(listed.replace(/ .* /g, " ").trim().split("\n"), [
      ...["drwxr-xr-x ./", "drwxr-xr-x ./usr/", "drwxr-xr-x ./usr/bin/"],
      ...["-rwxr-xr-x ./usr/bin/skep", "-rw-r--r-- ./usr/note"],
      ...["drwxr-xr-x ./etc/", "drwxr-xr-x ./etc/skep/"],
    ]);
  });

  it("downloads a package once, and refuses one with another hash", async () => {
    writeFileSync(join(folder, "note"), "text");
    const archive = execFileSync("tar", ["-C", folder, "-cz", "./note"], { env });
    const paths: unknown[] = [];
    const registry = createServer(({ url }, answer) => {
      paths.push(url);
      answer.end(archive);
    });
    await once(registry.listen(0, "127.0.0.1"), "listening");
    try {
      process.env["npm_config_registry"] =
        `http://127.0.0.1:${(registry.address() as AddressInfo).port}/`;
      const integrity = `sha512-${createHash("sha512").update(archive).digest("base64")}`;
      const wanted = { name: "@scope/part", version: "1.0.0", integrity };
      await assert.rejects(
        downloadFiles({ ...wanted, integrity: "sha512-x" }),
        /another hash.*\n.*--package/,
      );
      assert.deepEqual(readdirSync(folder), ["note"]);
      for (const _ of [1, 2])
        assert.equal(String((await downloadFiles(wanted)).get("note")), "text");
      assert.deepEqual(paths, Array(2).fill("/@scope/part/-/part-1.0.0.tgz"));
    } finally {
      registry.close();
    }
  });
});
