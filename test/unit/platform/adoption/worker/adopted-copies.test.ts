import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileLabel } from "../../../../../src/api/syntax/project-files/marks.ts";
import { ownDataText } from "../../../../../src/model/volumes/volume-notes.ts";
import {
  type AdoptVolumeDeps,
  adoptVolume,
} from "../../../../../src/platform/adoption/worker/adopt-volume.ts";
import { readAdoptionMark } from "../../../../../src/worker/volumes/copies/adoption-mark.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import type { Volumes } from "../../../../../src/worker/volumes/volumes.ts";
import { durableChanges } from "../../../../support/disks/durable-changes.ts";
import { readFiles, tempFolder, writeFiles } from "../../../../support/folders.ts";
import { type Parts, partOf } from "../../../../support/tables.ts";

const dockerVolume = { Name: "data", Driver: "local", Labels: {}, Options: null };

describe("the adoption of a volume", () => {
  const [begins, later] = ["the copying begins", "it is being moved or read; try again later"];
  const [hasOwn, adoption] = [ownDataText("data", "shop"), { project: "shop" }];
  const rows: Record<string, [copy: Parts<Copy>, isBusy: boolean, message: string]> = {
    "fills an empty copy": [{ isEmpty: true }, false, begins],
    "overwrites the copy of an earlier run": [{ adoption }, false, begins],
    "spares a copy with data": [{}, false, hasOwn],
    "spares an empty copy in use": [{ isEmpty: true }, true, hasOwn],
    "waits while its earlier copy is read": [{ adoption }, true, later],
    "waits while that is moved": [{ adoption, isSealed: true }, false, later],
  };
  for (const [name, [copy, isBusy, message]] of Object.entries(rows))
    it(name, async () => {
      const hold = () => assert.fail(begins);
      const deps = depsWith(tempFolder("adopted"), copy, { isBusy: () => isBusy, hold });
      const volume = { ...dockerVolume, Mountpoint: tempFolder("docker") };
      await assert.rejects(adoptVolume("shop", volume, deps), { message });
    });
});

durableChanges("an adopted volume", {
  "counts as finished only with its data": {
    given: (root) => mkdirSync(join(root, "_data")),
    change(root) {
      // A single file is copied without rsync, whose jail needs root.
      const Mountpoint = join(writeFiles(tempFolder("docker"), { row: "1" }), "row");
      const volume = { ...dockerVolume, Mountpoint, Labels: { [fileLabel]: "" } };
      const deps = depsWith(root, { isEmpty: true }, { isBusy: () => false, hold: () => () => {} });
      return adoptVolume("shop", volume, deps);
    },
    async read(root) {
      const mark = await readAdoptionMark(join(root, "_data"));
      return mark?.isFinished === false
        ? "unfinished"
        : [mark?.project, readFiles(root)["_data/row"]];
    },
    states: [
      [undefined, undefined],
      ["shop", "1"],
    ],
    between: ["unfinished"],
  },
});

function depsWith(
  root: string,
  copy: Parts<Copy>,
  copies: Pick<Volumes["copies"], "isBusy" | "hold">,
): AdoptVolumeDeps {
  return partOf({
    docker: { containers: async () => [] },
    volumes: {
      ensure: async () => partOf<Awaited<ReturnType<Volumes["ensure"]>>>({}),
      copies: {
        root,
        change: async (_name, work) => await work(),
        activeCopy: () => partOf<Copy>({ name: "data", dataPath: join(root, "_data"), ...copy }),
        ...copies,
      },
    },
  });
}
