import assert from "node:assert/strict";
import { join } from "node:path";
import { ownDataText } from "../../../../../src/model/volumes/volume-notes.ts";
import {
  type AdoptVolumeDeps,
  adoptVolume,
} from "../../../../../src/platform/adoption/worker/adopt-volume.ts";
import type { Copy } from "../../../../../src/worker/volumes/copies/copy.ts";
import type { Volumes } from "../../../../../src/worker/volumes/volumes.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { type Parts, partOf } from "../../../../support/tables.ts";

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
      const root = tempFolder("adopted");
      const deps = partOf<AdoptVolumeDeps>({
        docker: { containers: async () => [] },
        volumes: {
          ensure: async () => partOf<Awaited<ReturnType<Volumes["ensure"]>>>({}),
          copies: {
            root,
            change: async (_name, work) => await work(),
            activeCopy: () =>
              partOf<Copy>({ name: "data", dataPath: join(root, "_data"), ...copy }),
            isBusy: () => isBusy,
            hold: () => assert.fail(begins),
          },
        },
      });
      const volume = {
        Name: "data",
        Driver: "local",
        Mountpoint: tempFolder("docker"),
        Labels: {},
        Options: null,
      };
      await assert.rejects(adoptVolume("shop", volume, deps), { message });
    });
});
