import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, statfsSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { mount, mountFlags } from "../../../src/base/kernel/linux.ts";
import { StateDir } from "../../../src/daemon/state/state-dir.ts";
import { docker, failed, getJson } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  buildSmallImage,
  buildTestImage,
  packImage,
  packTar,
  testImageLayer,
} from "../../support/images/test-image.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";

const mebibyte = 2 ** 20;

describe("the image store at its limits", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let daemon: TestDaemon;
  let registry: TestRegistry;
  /** The image store, which has a file system of its own. */
  let root = "";

  const imageIds = () => docker(daemon, "images", "-q");
  const inContainer = (script: string) => docker(daemon, "exec", "box", "sh", "-c", script);
  const status = async () =>
    (await getJson<{ State: { Status: string } }>(daemon, "/containers/box/json")).State.Status;
  const largeImage = (tag: string) =>
    buildSmallImage(tag, randomBytes(2 * mebibyte).toString("hex"));
  const leaveFree = (bytes: number) =>
    mount("", root, "tmpfs", mountFlags.remount, `size=${usedBytes() + bytes}`);

  function usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(root);
    return (blocks - bfree) * bsize;
  }

  function file(content: Buffer): string {
    const path = join(daemon.host.stateDir, "archive.tar");
    writeFileSync(path, content);
    return path;
  }

  /** Checks that `fault` leaves the images and the used space as they were. */
  async function leavesNothing(fault: () => Promise<void>): Promise<void> {
    const [images, bytes] = [await imageIds(), usedBytes()];
    await fault();
    assert.equal(await imageIds(), images);
    await until("the space to come back", 30_000, async () => usedBytes() <= bytes);
    await until("the container to run", 30_000, async () => (await status()) === "running");
  }

  before(async () => {
    network = await createHosts(1);
    daemon = new TestDaemon(must(network.hosts[0], "a host"));
    root = new StateDir(join(daemon.host.stateDir, "d")).images;
    mkdirSync(root, { recursive: true });
    mount("tmpfs", root, "tmpfs", 0, "size=1g");
    [registry] = await Promise.all([TestRegistry.start(daemon.host, "host"), daemon.start()]);
    await docker(daemon, "load", "-i", file(await buildTestImage()));
    await docker(daemon, "run", "-d", "--name=box", "--network=none", "skep-test", "sleep", "900");
  });
  afterEach(() => leaveFree(1024 * mebibyte));
  after(async () => {
    registry?.close();
    await network?.destroy();
  });

  it("recovers from SIGKILL in the middle of a push, a load and a commit", async () => {
    let isHeld = false;
    let uploads = 0;
    const { address } = await registry.serve((incoming, answer) => {
      if (incoming.method === "PATCH" && ++uploads === 2) isHeld = true;
      else registry.forward(incoming, answer);
    });
    const name = `${address}/killed:1`;
    await docker(daemon, "tag", "skep-test", name);
    await inContainer("busybox truncate -s 4G /sparse");
    const archive = await largeImage("killed:1");
    await leavesNothing(async () => {
      const blobs = () =>
        ["blobs", "outlines"].flatMap((name) => readdirSync(join(root, name))).length;
      const before = blobs();
      const pushing = daemon.docker("push", name);
      const loading = request({ socketPath: daemon.socket, method: "POST", path: "/images/load" });
      loading.on("error", () => {}).write(archive.subarray(0, -2048));
      await until("the push and the load", 60_000, async () => isHeld && blobs() >= before + 2);
      const bytes = usedBytes();
      const committing = daemon.docker("commit", "box", "committed:1");
      await until("the commit", 60_000, async () => usedBytes() > bytes + mebibyte);
      await daemon.stop("SIGKILL");
      await Promise.all([pushing, committing]);
      await daemon.start();
    });
    assert.equal((await daemon.api("GET", `/distribution/${name}/json`)).status, 404);
    await inContainer("rm /sparse");
    await docker(daemon, "push", name);
    await docker(daemon, "load", "-i", file(archive));
    await docker(daemon, "commit", "box", "committed:1");
  });

  it("fails a load, an import and a commit on a full disk, and still pushes", async () => {
    await inContainer("dd if=/dev/urandom of=/large bs=1M count=4");
    const archive = file(await largeImage("full:1"));
    const commands = [
      ["load", "-i", archive],
      ["import", archive],
      ["commit", "box"],
    ];
    for (const free of [0, 3 * mebibyte]) {
      leaveFree(free);
      for (const args of commands) {
        await leavesNothing(async () =>
          assert.match(
            failed(args.join(" "), await daemon.docker(...args)),
            /no space left on device: images are kept in/,
          ),
        );
      }
    }
    const name = `${(await registry.serve()).address}/full:1`;
    await docker(daemon, "tag", "skep-test", name);
    leaveFree(0);
    await leavesNothing(async () => assert.match(await docker(daemon, "push", name), /digest: /));
    leaveFree(64 * mebibyte);
    for (const args of commands) await docker(daemon, ...args);
  });

  it("runs an image of 127 layers, fills a volume from it, and commits no further layer", async () => {
    // The last of these layers is the same as the first.
    const layers = await Promise.all(
      Array.from({ length: 126 }, (_, index) =>
        packTar([{ name: `www/${index % 125}` }, { name: "top", content: `${index % 125}` }]),
      ),
    );
    await docker(
      daemon,
      "load",
      "-i",
      file(
        await packImage({ tag: "deep:1", volumes: ["/www"] }, [await testImageLayer(), ...layers]),
      ),
    );
    assert.equal(
      await docker(
        daemon,
        "run",
        "--name=deep",
        "--network=none",
        "deep:1",
        "sh",
        "-c",
        "ls /www | wc -l; cat /top",
      ),
      "125\n0",
    );
    assert.match(failed("commit", await daemon.docker("commit", "deep")), /max depth exceeded/);
  });
});
