import assert from "node:assert/strict";
import {
  chmodSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { isClusterError } from "../../../../src/base/errors.ts";
import { mount, mountFlags, unmount } from "../../../../src/base/kernel/linux.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import type { Mount, MountInput } from "../../../../src/gen/skep/Mount.ts";
import { messageCodec } from "../../../../src/rpc/load-proto.ts";
import { anonymousLabel, anonymousVolumeName } from "../../../../src/worker/volumes/volume.ts";
import type { VolumeUser } from "../../../../src/worker/volumes/volume-users.ts";
import { Volumes } from "../../../../src/worker/volumes/volumes.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { tempFolder, writeFiles } from "../../../support/folders.ts";

const codec = messageCodec<MountInput, Mount>("Mount");

describe("Volumes", () => {
  let folder: string;
  let users: VolumeUser[];
  let events: string[];
  let volumes: Volumes;
  beforeEach(() => {
    folder = tempFolder("volumes");
    users = [];
    events = [];
    volumes = open();
  });

  function open(): Volumes {
    return new Volumes(
      { root: join(folder, "volumes"), execRoot: join(folder, "exec") },
      {
        users: () => users,
        onVolume: (action, name) => events.push(`${action} ${name.slice(0, 8)}`),
        clock: new FakeClock(),
        log: silentLogger,
      },
    );
  }

  /** An image of one layer with these files. */
  function image(files: Record<string, string>): string[] {
    const layer = mkdtempSync(join(folder, "layer"));
    writeFiles(layer, files);
    return [layer];
  }

  async function prepare(
    mount: MountInput,
    { containerId = "c1", layerPaths = [] as string[], imageVolumes = [] as string[] } = {},
  ) {
    const mounts = mount.target === undefined ? [] : [codec.decode(codec.encode(mount))];
    return await volumes.prepare({ containerId, layerPaths, mounts, imageVolumes });
  }

  const data = { type: "VOLUME", source: "data", target: "/data" } as const;

  it("creates a volume once, and keeps it until it is removed", async () => {
    const made = await volumes.ensure("data", { labels: { a: "b" } });
    assert.ok(existsSync(made.mountpoint));
    assert.deepEqual(await volumes.ensure("data", { labels: { a: "other" } }), made);
    assert.deepEqual(await open().list(), [made]);
    await volumes.remove("data");
    assert.equal(existsSync(made.mountpoint), false);
    assert.deepEqual(await volumes.list(), []);
    await assert.rejects(volumes.remove("data"), /no such volume/);
    assert.deepEqual(events, ["create data", "destroy data"]);
  });

  it("does not remove a volume of a container, even if that has exited", async () => {
    await volumes.ensure("data");
    users = [{ containerId: "c9", volumes: ["data"], isActive: false }];
    await assert.rejects(
      volumes.remove("data"),
      (error: unknown) =>
        isClusterError(error, "FAILED_PRECONDITION") &&
        error.message === "remove data: volume is in use - [c9]",
    );
    users = [];
    volumes.users.add(() => [{ containerId: "c8", volumes: ["data"], isActive: false }]);
    assert.deepEqual(volumes.usersOf("data"), ["c8"]);
    await assert.rejects(volumes.remove("data"), /in use - \[c8\]/);
  });

  it("does not remove a volume that is being prepared for a container", async () => {
    const [mount] = await prepare(data);
    assert.deepEqual(mount, {
      type: "bind",
      source: join(folder, "volumes/data/_data"),
      target: "/data",
      readOnly: false,
      options: [],
      volume: "data",
      isManaged: true,
    });
    await assert.rejects(volumes.remove("data"), /in use - \[c1\]/);
    await volumes.release("c1");
    await volumes.remove("data");
    assert.deepEqual(events, ["create data", "mount data", "unmount data", "destroy data"]);
  });

  it("copies the image's files with their modes to an empty volume", async () => {
    const layerPaths = image({ "data/sub/file": "text" });
    chmodSync(join(layerPaths[0] ?? "", "data"), 0o2750);
    const [mount] = await prepare(data, { layerPaths });
    const source = mount?.source ?? "";
    assert.equal(readFileSync(join(source, "sub/file"), "utf8"), "text");
    assert.equal(statSync(source).mode & 0o7777, 0o2750);
    assert.deepEqual(readdirSync(join(folder, "volumes/data")), ["_data", "volume.json"]);
  });

  it("copies nothing to a volume that is not empty, or with volume-nocopy", async () => {
    const { mountpoint } = await volumes.ensure("data");
    writeFileSync(join(mountpoint, "own"), "");
    await prepare(data, { layerPaths: image({ "data/file": "text" }) });
    assert.deepEqual(readdirSync(mountpoint), ["own"]);
    const plain = { ...data, source: "plain", volume: { noCopy: true } };
    const [mount] = await prepare(plain, { layerPaths: image({ "data/file": "text" }) });
    assert.deepEqual(readdirSync(mount?.source ?? ""), []);
  });

  it("copies nothing from outside the image, and nothing if the path is a file", async () => {
    writeFileSync(join(folder, "outside"), "secret");
    const layerPaths = image({ file: "text" });
    symlinkSync("../..", join(layerPaths[0] ?? "", "up"));
    symlinkSync(folder, join(layerPaths[0] ?? "", "absolute"));
    for (const target of ["/absolute", "/file", "/none"]) {
      const name = `to${target.slice(1)}`;
      const [mount] = await prepare({ ...data, source: name, target }, { layerPaths });
      assert.deepEqual(readdirSync(mount?.source ?? ""), [], target);
    }
    const [mount] = await prepare({ ...data, source: "up", target: "/up" }, { layerPaths });
    assert.ok(!existsSync(join(mount?.source ?? "", "outside")), "the image's root at most");
  });

  it("repeats a copy that a previous daemon process has begun", async () => {
    await volumes.ensure("data");
    mkdirSync(join(folder, "volumes/data/fill"));
    writeFileSync(join(folder, "volumes/data/fill/half"), "");
    const [mount] = await prepare(data, { layerPaths: image({ "data/file": "text" }) });
    assert.deepEqual(readdirSync(mount?.source ?? ""), ["file"]);
  });

  it("completes an interrupted copy without replacing files", async () => {
    const volume = await volumes.ensure("data");
    writeFileSync(join(volume.mountpoint, "a"), "changed since");
    const record = { ...volume, fillings: [{ subpath: "", containerId: "c0" }] };
    writeFileSync(join(folder, "volumes/data/volume.json"), JSON.stringify(record));
    const layerPaths = image({ "data/a": "a", "data/b": "b" });
    await prepare(data, { layerPaths });
    assert.equal(readFileSync(join(volume.mountpoint, "a"), "utf8"), "changed since");
    assert.equal(readFileSync(join(volume.mountpoint, "b"), "utf8"), "b");
    rmSync(join(volume.mountpoint, "b"));
    await prepare(data, { layerPaths });
    assert.deepEqual(readdirSync(volume.mountpoint), ["a"], "once it is whole it is left alone");
  });

  describe("on a device", () => {
    let device: string;
    let bound: MountInput;
    before(function () {
      if (process.getuid?.() !== 0) this.skip();
    });
    beforeEach(() => {
      device = join(folder, "device");
      mkdirSync(device);
      const driverOptions = { type: "none", o: "bind", device: join(device, "host") };
      bound = { ...data, volume: { driverOptions } };
      mount("tmpfs", device, "tmpfs", 0, "size=64k");
      mkdirSync(join(device, "host"));
    });
    afterEach(async () => {
      for (const containerId of ["c1", "c2"]) await volumes.release(containerId);
      unmount(device);
    });

    it("repeats a copy that failed because the device was full, and keeps new files", async () => {
      const layerPaths = image({ "data/a": "a", "data/b": "b", "data/big": "x".repeat(100_000) });
      await assert.rejects(prepare(bound, { layerPaths }), /No space left/);
      await volumes.release("c1");
      writeFileSync(join(device, "host/a"), "own");
      mkdirSync(join(device, "host/.skep-fill-c1")); // as a daemon leaves it that is killed
      mount("tmpfs", device, "tmpfs", mountFlags.remount, "size=1m");
      const [made] = await prepare(bound, { layerPaths, containerId: "c2" });
      const source = made?.source ?? "";
      assert.equal(statSync(join(source, "big")).size, 100_000);
      assert.deepEqual(readdirSync(source).sort(), ["a", "b", "big"]);
      assert.equal(readFileSync(join(source, "a"), "utf8"), "own");
    });

    it("copies nothing to a device that is not empty", async () => {
      writeFileSync(join(device, "host/own"), "own");
      const layerPaths = image({ "data/own": "a", "data/b": "b" });
      for (const _ of [1, 2]) await prepare(bound, { layerPaths });
      assert.deepEqual(readdirSync(join(device, "host")), ["own"]);
      assert.equal(readFileSync(join(device, "host/own"), "utf8"), "own");
    });
  });

  it("creates the image's volumes, finds them again, and removes them with the container", async () => {
    const given = { imageVolumes: ["/cache"] };
    const [first] = await prepare({}, given);
    writeFileSync(join(first?.source ?? "", "kept"), "");
    await volumes.release("c1");
    users = [{ containerId: "c1", volumes: [first?.volume ?? ""], isActive: false }];
    const [again] = await prepare({}, given);
    assert.deepEqual(again, first);
    assert.ok(existsSync(join(again?.source ?? "", "kept")));
    const [volume] = await volumes.list();
    assert.equal(volume?.name, anonymousVolumeName("c1", "/cache"));
    assert.deepEqual(volume?.labels, { [anonymousLabel]: "" });
    await volumes.abandon("c1");
    assert.equal((await volumes.list()).length, 1, "as long as the container is there");
    users = [];
    await volumes.release("c1");
    assert.deepEqual(await volumes.list(), []);
  });

  it("removes neither named volumes nor those of other containers with a container", async () => {
    await prepare({}, { containerId: "c2", imageVolumes: ["/cache"] });
    const other = anonymousVolumeName("c2", "/cache");
    await prepare(data);
    await prepare({ ...data, source: other });
    await volumes.abandon("c1");
    await volumes.release("c1");
    assert.deepEqual(
      new Set((await volumes.list()).map(({ name }) => name)),
      new Set([other, "data"]),
    );
  });

  it("removes the volumes of a removed container at the next start if the daemon died before", async () => {
    await prepare({}, { imageVolumes: ["/cache"] });
    await volumes.abandon("c1");
    volumes = open();
    await volumes.sweep();
    assert.deepEqual(await volumes.list(), []);
  });

  it("leaves nothing behind when the mounts of a container are wrong", async () => {
    const missing = { type: "BIND", source: join(folder, "none"), target: "/x" } as const;
    const mounts = [codec.decode(codec.encode({ type: "VOLUME", target: "/a" }))];
    mounts.push(codec.decode(codec.encode(missing)));
    await assert.rejects(
      volumes.prepare({ containerId: "c1", layerPaths: [], mounts, imageVolumes: [] }),
      /invalid mount config for type "bind": bind source path does not exist: .*none/,
    );
    assert.deepEqual(await volumes.list(), []);
  });

  it("creates the source of a bind mount only if the mount requests it", async () => {
    const source = join(folder, "made/here");
    await prepare({ type: "BIND", source, target: "/x", bind: { createMountpoint: true } });
    assert.ok(statSync(source).isDirectory());
  });

  it("refuses an unknown driver before it creates anything", async () => {
    const mount = { ...data, volume: { driver: "nosuch" } };
    await assert.rejects(prepare(mount), /plugin "nosuch" not found/);
    await assert.rejects(volumes.ensure("data", { driver: "nosuch" }), /plugin "nosuch" not found/);
    assert.deepEqual(await volumes.list(), []);
  });

  it("refuses a subpath that does not exist", async () => {
    const mount = { ...data, volume: { subpath: "none" } };
    await assert.rejects(prepare(mount), /volume data: cannot access path .*_data\/none: no such/);
  });

  it("counts a file with two hard links once", async () => {
    const volume = await volumes.ensure("data");
    writeFileSync(join(volume.mountpoint, "a"), "12345");
    mkdirSync(join(volume.mountpoint, "sub"));
    linkSync(join(volume.mountpoint, "a"), join(volume.mountpoint, "sub/b"));
    assert.equal(await volumes.sizeOf(volume), 5);
  });
});
