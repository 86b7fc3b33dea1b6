import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import {
  createNamespaceFile,
  removeNamespaceFile,
} from "../../src/network/kernel/namespace-file.ts";
import type { NetworkSet } from "../../src/overlay/networks/network-set.ts";
import { AttachedContainers } from "../../src/overlay/sandboxes/attached-containers.ts";
import { SandboxSet } from "../../src/overlay/sandboxes/sandbox-set.ts";
import { FakeDisk } from "../support/disks/fake-disk.ts";
import { inOrder, Steps, success } from "../support/fakes/faults.ts";
import { tempFolder, writeFiles } from "../support/folders.ts";
import { partOf } from "../support/tables.ts";

const containerId = "c1";
const attachments = [{ networkId: "n1", address: "10.0.0.2" }];

describe("the removal of an overlay sandbox", () => {
  const folder = tempFolder("netns");
  const namespacePath = join(folder, containerId);
  beforeEach(() => createNamespaceFile(namespacePath));
  afterEach(() => removeNamespaceFile(namespacePath));

  function optionsFor(steps: Steps, recordsFolder: string) {
    const record = { containerId, namespacePath, attachments, bridgeAddress: "", hostPorts: [{}] };
    writeFiles(recordsFolder, { [`${containerId}.json`]: JSON.stringify(record) });
    const networks = partOf<NetworkSet>({
      isDesired: () => true,
      syncSourceGuards: steps.step("update the anti-spoofing rules"),
      existing: () =>
        partOf({
          path: join(folder, "network"),
          portRemoved: () => steps.note("forget the port"),
          sync: steps.step("update the network"),
        }),
    });
    return { folder, recordsFolder, networks, reconcile: steps.step("close the host ports") };
  }

  async function adoptTask(steps: Steps, recordsFolder = tempFolder("records")) {
    const sandboxes = new SandboxSet(partOf(optionsFor(steps, recordsFolder)));
    await sandboxes.adopt([]);
    return async () => {
      await sandboxes.remove(containerId);
      assert.ok(!existsSync(namespacePath));
    };
  }

  async function adoptContainer(steps: Steps, recordsFolder = tempFolder("records")) {
    const containers = new AttachedContainers(partOf(optionsFor(steps, recordsFolder)));
    await containers.adopt();
    for (const sandbox of containers.sandboxes()) sandbox.syncRules = async () => {};
    return () => containers.disconnect(containerId, "n1");
  }

  for (const [name, adopt, ownStep] of [
    ["of a task", adoptTask, "close the host ports"],
    ["of a standalone container", adoptContainer, "update the anti-spoofing rules"],
  ] as const) {
    for (const step of ["update the network", ownStep])
      inOrder(name, [step, success], async (steps) => await (await adopt(steps))());

    it(`${name} is completed by a retry if its record could not be deleted`, async () => {
      const [disk, steps] = [new FakeDisk(), new Steps()];
      try {
        const remove = await disk.unobserved(() => adopt(steps, disk.root));
        disk.failsAt = (_, index) => index === 0;
        await assert.rejects(remove(), /EIO: rm c1.json/);
        await remove();
        assert.deepEqual(readdirSync(disk.root), []);
        assert.deepEqual([...steps.begun], ["forget the port", "update the network", ownStep]);
      } finally {
        disk.close();
      }
    });
  }
});
