import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { must } from "../../../../../src/base/assert.ts";
import { systemClock } from "../../../../../src/base/clock.ts";
import { mount, unmount } from "../../../../../src/base/kernel/linux.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import { TaskVolumes } from "../../../../../src/platform/storage/worker/task-volumes.ts";
import type { VolumeUser } from "../../../../../src/worker/volumes/volume-users.ts";
import { Volumes } from "../../../../../src/worker/volumes/volumes.ts";
import { aTask, aTaskSpec } from "../../../../support/fakes/builders.ts";

describe("a task with other options than its volume has", () => {
  let folder: string;
  let users: VolumeUser[];
  let volumes: Volumes;
  const on = (name: string) => ({ type: "none", o: "bind", device: join(folder, name) });
  const shown = () => readdirSync(join(folder, "volumes/data/_data")).join();

  beforeEach(async function () {
    folder = mkdtempSync(join(tmpdir(), "skep-options-"));
    users = [];
    volumes = new Volumes(
      { root: join(folder, "volumes"), execRoot: join(folder, "exec") },
      { users: () => users, onVolume: () => {}, clock: systemClock, log: silentLogger },
    );
    try {
      mount("tmpfs", folder, "tmpfs", 0, "size=1m");
    } catch {
      this.skip(); // not as root
    }
    for (const name of ["a", "b", "c"]) mkdirSync(join(folder, name, name), { recursive: true });
    await volumes.ensure("data", { options: on("a") });
  });

  afterEach(() => {
    if (readdirSync(folder).length > 0) unmount(folder);
    rmSync(folder, { recursive: true });
  });

  async function prepare(containerId: string, device: string, isApplied: boolean): Promise<void> {
    const volume = { driverOptions: on(device) };
    const source = "{{.Service.Name}}";
    const task = aTask({
      spec: aTaskSpec({
        container: { mounts: [{ type: "VOLUME", source, target: "/v", volume }] },
      }),
      ...(isApplied && { appliedVolumes: { sources: [source] } }),
    });
    const mounts = [{ ...must(task.spec?.container?.mounts[0], "a mount"), source: "data" }];
    const agent = { commandsFor: () => [], waitUntil: async () => {} };
    const deps = { volumes, agent, tasks: () => [], clock: systemClock, log: silentLogger };
    const request = { containerId, layerPaths: [], mounts, imageVolumes: [] };
    await new TaskVolumes(deps).prepare(request, task, new AbortController().signal);
  }

  const create = (containerId: string) =>
    users.push({ containerId, volumes: ["data"], isActive: true });

  it("gets them only if they are applied, and otherwise the volume's first ones", async () => {
    const steps = [
      ["b", false, "a"],
      ["b", true, "b"],
      ["b", false, "b"],
      ["c", false, "a"],
    ] as const;
    for (const [index, [device, isApplied, want]] of steps.entries()) {
      await prepare(`c${index}`, device, isApplied);
      create(`c${index}`);
      assert.equal(shown(), want, `step ${index}`);
    }
  });

  for (const [name, end] of [
    ["is created", create],
    ["is given up", (id: string) => volumes.release(id)],
  ] as const) {
    it(`waits until the container of another task ${name}`, async () => {
      await prepare("first", "a", true);
      const second = prepare("second", "b", true);
      await Promise.race([second, setTimeout(200)]);
      assert.equal(shown(), "a");
      // The waiting task must not keep the first one from its other mounts of the volume.
      await prepare("first", "a", true);
      await end("first");
      await second;
      assert.equal(shown(), "b");
    });
  }
});
