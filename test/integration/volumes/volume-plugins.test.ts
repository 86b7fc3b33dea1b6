import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeJson } from "../../../src/api/wire/volume.ts";
import { must } from "../../../src/base/assert.ts";
import {
  docker,
  failed,
  getJson,
  joinSwarm,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";
import { FolderPlugin } from "../../support/volumes/volume-plugin.ts";

describe("volume plugins", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let first: TestDaemon;
  let second: TestDaemon;
  let storage: string;
  let bySocket: FolderPlugin;
  let bySpec: FolderPlugin;

  const pluginFile = ({ host }: TestDaemon, name: string) => join(host.stateDir, "x/plugins", name);
  const create = (Name: string, DriverOpts: object = { size: "1" }, Driver = "shared") =>
    first.api("POST", "/volumes/create", { Name, Driver, DriverOpts });
  const unmounted = () =>
    until("the unmounts", 60_000, () => bySocket.mounts.length + bySpec.mounts.length === 0);

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 2, images: [{ tag: "base:1" }] });
    first = must(cluster.spares[0], "the first daemon");
    second = must(cluster.spares[1], "the second daemon");
    storage = join(first.host.stateDir, "storage");
    bySocket = new FolderPlugin(storage);
    bySpec = new FolderPlugin(storage);
    await bySocket.listen(pluginFile(first, "shared.sock"));
    const socket = join(second.host.stateDir, "plugin.sock");
    await bySpec.listen(socket);
    mkdirSync(pluginFile(second, ""));
    writeFileSync(pluginFile(second, "shared.spec"), `unix://${socket}\n`);
  });

  after(async () => {
    await cluster?.destroy();
    await Promise.all([bySocket?.close(), bySpec?.close()]);
  });

  it("lets another node find, fill and remove a volume, but not prune it", async () => {
    assert.equal((await create("data")).status, 201);
    const { Driver, Scope } = await getJson<VolumeJson>(second, "/volumes/data");
    assert.deepEqual([Driver, Scope], ["shared", "global"]);
    await docker(second, "run", "--rm", "-v", "data:/home", "base:1", "touch", "/home/new");
    await unmounted();
    await first.api("POST", "/v1.41/volumes/prune");
    assert.deepEqual(readdirSync(join(storage, "data")), ["new", "web"]);
    await until("the removal", 30_000, async () => {
      return (await second.api("DELETE", "/volumes/data")).status === 204;
    });
    assert.equal(existsSync(join(storage, "data")), false);
    assert.equal((await first.api("DELETE", "/volumes/data")).status, 204);
  });

  it("passes on a refusal, names a malformed spec file, and keeps a name to one driver", async () => {
    const refused = async (...args: Parameters<typeof create>) =>
      JSON.stringify((await create(...args)).body);
    assert.match(await refused("bad", {}), /create bad: VolumeDriver.Create: the option size/);
    writeFileSync(pluginFile(first, "broken.json"), "{}");
    assert.match(await refused("bad", {}, "broken"), /broken.json: the address must begin with/);
    assert.equal((await first.api("GET", "/volumes/bad")).status, 404);
    await create("mine", {}, "local");
    assert.match(await refused("mine"), /exists with the driver local/);
    const anonymous = await first.docker("create", "--volume-driver=shared", "-v", "/v", "base:1");
    assert.match(failed("the container", anonymous), /the option size is missing/);
  });

  it("reaches plugins by TCP and by mutual TLS, and refuses an unknown certificate", async () => {
    const servers = await TestRegistry.start(first.host, "host");
    try {
      const { handle } = new FolderPlugin(join(first.host.stateDir, "far"));
      const tls = await servers.certificate("IP:127.0.0.1");
      const plain = await servers.serve(handle);
      const secure = await servers.serve(handle, { ...tls, ca: tls.cert, requestCert: true });
      const [CertFile, KeyFile] = ["cert.pem", "key.pem"].map((name) =>
        join(first.host.stateDir, name),
      );
      const spec = (more: object) =>
        JSON.stringify({
          Addr: `https://${secure.address}`,
          TLSConfig: { CertFile, KeyFile, ...more },
        });
      for (const [name, content, want] of [
        ["far.spec", `tcp://${plain.address}`, /"Driver":"far"/],
        ["far.json", spec({ CAFile: CertFile }), /"Driver":"far"/],
        ["far.json", spec({ InsecureSkipVerify: true }), /"Driver":"far"/],
        ["far.json", spec({}), /self-signed certificate; set TLSConfig.CAFile/],
      ] as const) {
        writeFileSync(pluginFile(first, name), content);
        assert.match(JSON.stringify((await create("far", { size: "1" }, "far")).body), want);
        await first.api("DELETE", "/volumes/far");
        rmSync(pluginFile(first, name));
      }
    } finally {
      servers.close();
    }
  });

  // Effect of container: VolumeDriver
  it("ends a mount that a killed daemon has made", async () => {
    await create("kept");
    await docker(
      first,
      "run",
      "-d",
      "--name=user",
      "--volume-driver=shared",
      "-v",
      "kept:/v",
      "base:1",
      "sleep",
      "200",
    );
    const { Mounts } = await getJson<{ Mounts: VolumeJson[] }>(first, "/containers/user/json");
    assert.equal(Mounts[0]?.Driver, "shared");
    await first.stop("SIGKILL");
    await first.start();
    assert.equal(bySocket.mounts.length, 1);
    await first.api("DELETE", "/containers/user?force=1");
    await unmounted();
  });

  it("forgets a volume whose plugin is gone only by force", async () => {
    await create("orphan");
    await bySocket.close();
    try {
      const { body } = await first.api("DELETE", "/volumes/orphan");
      assert.match(JSON.stringify(body), /remove orphan: .* not found/);
      assert.equal((await first.api("DELETE", "/volumes/orphan?force=1")).status, 204);
    } finally {
      await bySocket.listen(pluginFile(first, "shared.sock"));
    }
    assert.ok(existsSync(join(storage, "orphan")));
  });

  it("gives the tasks of a service on two nodes the same volume", async () => {
    await skep(first, "swarm", "init", "--advertise-addr", first.host.ip);
    await joinSwarm(second, "worker", first);
    await skep(
      first,
      ...["service", "create", "-d", "--name=both", "--mode=global", "--no-resolve-image"],
      "--stop-grace-period=100ms",
      "--mount=source=both,target=/v,volume-driver=shared,volume-opt=size=1",
      ...["base:1", "sh", "-c", "touch /v/$HOSTNAME; sleep 200"],
    );
    await cluster.converged("both", 2, { by: first, timeoutMs: 60_000 });
    await until("two files", 30_000, () => readdirSync(join(storage, "both")).length === 2);
    await first.api("DELETE", "/services/both");
    await unmounted();
  });

  it("resolves the server of a CIFS volume, and keeps its password out of errors and logs", async () => {
    const options = { type: "cifs", device: "//localhost/share", o: "user=a,password=sesame" };
    await create("share", options, "local");
    const error = failed("the mount", await first.docker("create", "-v", "share:/v", "base:1"));
    assert.match(error, /addr=(127\.0\.0\.1|::1),user=a,password=\*{8}/);
    assert.doesNotMatch(error + readFileSync(first.logFile, "utf8"), /sesame/);
  });
});
