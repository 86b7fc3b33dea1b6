import assert from "node:assert/strict";
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readContainers } from "../../../src/runtime/container/adopt-containers.ts";
import { FolderLayout } from "../../../src/runtime/container-paths.ts";
import { tempFolder } from "../../support/folders.ts";

describe("containers of a previous daemon process", () => {
  let root: string;

  beforeEach(() => {
    root = realpathSync(tempFolder("adopt"));
  });

  it("have real layer paths, even if the data root was stored with a symbolic link", async () => {
    mkdirSync(join(root, "disk/image/l/aa"), { recursive: true });
    symlinkSync("disk", join(root, "link"));
    const layout = new FolderLayout(join(root, "disk/containers"), join(root, "exec"));
    for (const folder of [layout.bundles, layout.runcRoot]) mkdirSync(folder, { recursive: true });
    const { data, spec, state } = layout.container("c1");
    mkdirSync(data, { recursive: true });
    const layerPaths = [join(root, "link/image/l/aa"), join(root, "link/image/l/lost")];
    writeFileSync(spec, JSON.stringify({ id: "c1", labels: {}, layerPaths }));
    const process = { pid: 0, startTicks: "" };
    writeFileSync(state, JSON.stringify({ process, startedAtMs: 1, createdAtMs: 1 }));
    const { containers, incomplete } = await readContainers(layout);
    assert.deepEqual(incomplete, []);
    const want = [[join(root, "disk/image/l/aa"), join(root, "link/image/l/lost")]];
    assert.deepEqual(
      containers.map((container) => container.spec.layerPaths),
      want,
    );
  });
});
