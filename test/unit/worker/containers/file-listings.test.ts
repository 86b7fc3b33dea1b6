import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { readArchive } from "../../../../src/worker/containers/archive-read.ts";
import { listChanges } from "../../../../src/worker/containers/changes.ts";
import { tempFolder, writeFiles } from "../../../support/folders.ts";

const folderWith = (...paths: string[]) =>
  writeFiles(tempFolder("layer"), Object.fromEntries(paths.map((path) => [path, ""])));

describe("the archive of a container's path", () => {
  const rows: Record<string, [requested: string, path: string, want: string[], mounts?: boolean]> =
    {
      "has a file under its name": ["/app/dev/a", "/app/dev/a", ["a"]],
      "has a file under the name that was asked for": ["/alias", "/app/dev/a", ["alias"]],
      "has a folder under its name": ["/app", "/app", ["app/", "app/dev/", "app/dev/a"]],
      "has only the content after a dot": ["/app/.", "/app", ["./", "./dev/", "./dev/a"]],
      "has a link itself": ["/link", "/link", ["link"]],
      "follows a link before a slash": ["/link/", "/link", ["link/", "link/a"]],
      "omits the kernel's files from the root": [
        "/",
        "/",
        ["/", "/app/", "/app/dev/", "/app/dev/a", "/dev/", "/link"],
      ],
      "has relative names in an export": [
        "/",
        "/",
        ["./", "app/", "app/dev/", "app/dev/a", "dev/", "dev/b", "link"],
        false,
      ],
    };
  const read = (requested: string, path: string, mounts = true) => {
    const root = folderWith("app/dev/a", "dev/b");
    symlinkSync("/app/dev", join(root, "link"));
    return readArchive({ root, path, isReadOnly: false }, requested, new AbortController().signal, {
      mounts,
    });
  };
  for (const [name, [requested, path, want, mounts]] of Object.entries(rows))
    it(name, async () => {
      const input = await buffer(read(requested, path, mounts));
      assert.deepEqual(
        execFileSync("tar", ["-tPf", "-"], { input }).toString().trim().split("\n").sort(),
        want,
      );
    });

  it("needs the path to exist", () =>
    assert.throws(() => read("/x", "/x"), /Could not find the file \/x/));
});

describe("the changes of a container", () => {
  const rows: Record<string, [string[], string[]]> = {
    "omit folders that only its start has touched": [["etc/hosts", "srv/data/a"], []],
    "include such a folder once the program writes there": [
      ["etc/hosts", "etc/new"],
      ["modified /etc", "added /etc/new"],
    ],
  };
  for (const [name, [written, want]] of Object.entries(rows))
    it(name, async () => {
      const changes = await listChanges({
        upper: folderWith(...written),
        lower: [folderWith("etc/passwd")],
        mountPoints: ["/srv/data"],
      });
      assert.deepEqual(
        changes.map(({ kind, path }) => `${kind} ${path}`),
        want,
      );
    });
});
