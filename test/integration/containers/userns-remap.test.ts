import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { postBuild } from "../../support/builds/build-client.ts";
import { getJson, httpGet, skep } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { ContainerClient } from "../../support/networks/container-client.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

/** The first id after the only range in the test host's /etc/subuid. */
const remappedRoot = 700_000;

describe("a daemon with --userns-remap", function () {
  this.timeout(120_000);
  let network: TestNetwork;
  let host: TestHost;
  let daemon: TestDaemon;
  let client: ContainerClient;
  let shared: string;

  before(async () => {
    network = await createHosts(1);
    host = await withOwnEtc(must(network.hosts[0], "the host"));
    daemon = new TestDaemon(host, "skepd", ["--userns-remap", "default"]);
    client = new ContainerClient(daemon);
    await daemon.start();
    const tar = join(host.stateDir, "image.tar");
    writeFileSync(tar, await buildTestImage({}));
    await skep(daemon, "image", "load", "-i", tar);
    shared = join(host.stateDir, "shared");
    mkdirSync(shared);
    chmodSync(shared, 0o777);
    writeFileSync(join(shared, "of-root"), "", { mode: 0o600 });
    await daemon.api("POST", "/volumes/create", {
      Name: "bound",
      DriverOpts: { type: "none", o: "bind", device: shared },
    });
    await client.run(
      "box",
      {
        NetworkMode: "bridge",
        IpcMode: "shareable",
        Binds: [
          "data:/data",
          `${shared}:/shared`,
          "bound:/bound",
          `${shared}:/ro:ro`,
          "data:/kept:ro",
        ],
      },
      { Cmd: ["sh", "-c", "echo up >/dev/stderr && exec httpd -f -p 80"] },
    );
  });

  after(() => network?.destroy());

  // Effect of dockerd: userns-remap
  it("makes root in a container an unprivileged user of the host", async () => {
    const output = await client.sh(
      "box",
      "id -u; touch /shared/new; cat /shared/of-root /bound/of-root",
    );
    assert.match(output, /^0(\n.*Permission denied){2}$/);
    assert.match(
      await client.sh("box", "touch /ro/a /kept/a"),
      /^(.*Read-only file system\n?){2}$/,
    );
    assert.equal(statSync(join(shared, "new")).uid, remappedRoot);
    const { SecurityOptions } = await getJson<{ SecurityOptions: string[] }>(daemon, "/info");
    assert.ok(SecurityOptions.includes("name=userns"));
  });

  it("lets it own its image, its volumes and its network", async () => {
    const script = `set -e; echo >>/etc/passwd; echo >>/etc/hosts; rm /bin/yes; touch /data/a /own; chown 5 /own
      ping -c1 127.0.0.1 >/dev/null; stat -c %u / /bin/busybox /etc/passwd /data/a /own`;
    assert.equal(await client.sh("box", script), "0\n0\n0\n0\n5");
    assert.match(await client.sh("box", "tty", { Tty: true, User: "web" }), /\/dev\/pts/);
  });

  it("copies files with the owners that the container sees", async () => {
    const archive = await getJson<string>(daemon, "/containers/box/archive?path=/own");
    await putArchive(daemon, "/containers/box/archive?path=/data", archive);
    assert.equal(await client.sh("box", "stat -c %u:%g /data/own"), "5:0");
  });

  it("remaps the steps of a build with their mounts, and stores the container's owners", async () => {
    const mounts =
      "--mount=from=0,source=/home,target=/s --mount=type=cache,target=/c --mount=target=/x";
    const { id, output, error } = await postBuild(daemon, [
      "FROM skep-test",
      "RUN cat /proc/self/uid_map >/dev/stdout && touch /home/a && chown 7 /home/a",
      "FROM skep-test",
      "VOLUME /www",
      `RUN ${mounts} touch /c/b /www/b && cp -p /s/a /c/b /x/Dockerfile /tmp && rm /bin/wget`,
    ]);
    assert.equal(error, "", output);
    assert.match(output, new RegExp(`^ +0 +${remappedRoot} +65536$`, "m"));
    await client.run("built", {}, { Image: id });
    assert.equal(await client.sh("built", "test ! -e /bin/wget && stat -c %u /tmp/*"), "0\n7\n0");
    await daemon.api("DELETE", "/containers/built?force=1");
  });

  // Effect of container: UsernsMode
  it("needs --userns host for the host's privileges", async () => {
    for (const option of [
      { Privileged: true },
      { NetworkMode: "host" },
      { PidMode: "host" },
      { Devices: [{ PathOnHost: "/dev/zero", PathInContainer: "/dev/z" }] },
    ]) {
      await assert.rejects(client.create("", option), /user namespaces.*--userns host/);
    }
    await assert.rejects(
      client.run("domain", {}, { Domainname: "test" }),
      /cannot set a domain name/,
    );
    await assert.rejects(client.run("high", {}, { User: "70000" }), /uid 70000 is outside/);
    await client.run("real", { UsernsMode: "host", NetworkMode: "bridge", Binds: ["data:/data"] });
    assert.match(
      await client.sh("real", "cat /proc/1/uid_map; stat -c %u /data/a"),
      /^0 +0 .*\n0$/,
    );
  });

  it("lets a container join another one after a crash of the daemon", async () => {
    await daemon.stop("SIGKILL");
    await daemon.start();
    await client.run("side", { NetworkMode: "container:box", IpcMode: "container:box" });
    assert.match(
      await client.sh("side", "printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc 127.0.0.1 80"),
      /^HTTP/,
    );
  });

  it("remaps tasks with their secrets", async () => {
    await daemon.api("POST", "/swarm/init", { AdvertiseAddr: host.ip });
    await daemon.api("POST", "/secrets/create", { Name: "key", Data: btoa("sesame") });
    await daemon.api("POST", "/networks/create", { Name: "app", Driver: "overlay" });
    await skep(
      daemon,
      ..."service create -d --no-resolve-image --name task --network app --user web --secret source=key,uid=1000,mode=0400 skep-test sleep 600".split(
        " ",
      ),
    );
    const { Id } = await until("the task's container", 60_000, async () => {
      const all = await getJson<{ Id: string; Names: string[] }[]>(daemon, "/containers/json");
      return all.find(({ Names }) => Names[0]?.startsWith("/task."));
    });
    assert.match(
      await client.sh(Id, "cat /proc/1/uid_map /run/secrets/key"),
      /^0 +700000 +65536\nsesame$/,
    );
  });

  it("gives the files and folders of a project to a task's remapped user", async () => {
    const site = new DeployProject(daemon, "site", {
      "compose.yaml": `services: { a: { image: skep-test, user: web, command: [sleep, "600"], volumes: [./key:/key:ro, ./conf:/conf, ./a.db:/conf.db] } }`,
      "a.db": "",
      key: "k",
      "conf/a": "a",
    });
    await site.skep("deploy --resolve-image never");
    assert.equal(
      await site.skep("service exec site_a stat -c %U /key /conf /conf/a"),
      "web\nweb\nweb\n",
    );
    const debug = "service debug --image skep-test --no-interactive site_a";
    assert.equal(await site.skep(`${debug} stat -c %U key conf/a /bin`), "web\nweb\nroot\n");
    assert.equal(await site.skep(`${debug} stat -L -c %U conf.db`), "web\n");
    await site.skep("service exec site_a touch /.conf.db.skep/a.db-wal");
    assert.match(await site.skep("service exec -u root site_a rm /conf.db", 1), /busy/);
  });

  it("lets no task leave the user namespace without the node's consent", async () => {
    const site = new DeployProject(daemon, "out", {
      "compose.yaml": 'services: { a: { image: skep-test, restart: "no", userns_mode: host } }',
    });
    assert.match(
      await site.skep("deploy --resolve-image never", 1),
      /userns_mode: host needs --allow-privileged/,
    );
  });

  it("remaps a task on the host's network", async () => {
    const script = "cat /proc/self/uid_map >/www/map && exec httpd -f -p 8080 -h /www";
    const ContainerSpec = { Image: "skep-test", Args: ["sh", "-c", script] };
    const TaskTemplate = { ContainerSpec, Networks: [{ Target: "host" }] };
    await daemon.api("POST", "/services/create", { Name: "exporter", TaskTemplate });
    const map = await until("the task's answer", 60_000, () =>
      httpGet(host, "http://127.0.0.1:8080/map").catch(() => undefined),
    );
    assert.match(map, /0 +700000 +65536/);
  });

  it("does not start for a user without a range, and keeps all files when the option is dropped", async () => {
    await daemon.stop();
    await assert.rejects(new TestDaemon(host, "skepd", ["--userns-remap", "nobody"]).start());
    assert.match(readFileSync(daemon.logFile, "utf8"), /subuid has no range for nobody/);
    await new TestDaemon(host).start();
    await client.post("box", "restart?t=0");
    assert.equal(await client.sh("box", "stat -c %u /own /data/a /shared/of-root"), "5\n0\n0");
  });
});

/** Gives the host's programs a mount namespace in which changes of /etc, such as new users, stay in its folder. */
async function withOwnEtc(host: TestHost): Promise<TestHost> {
  const script = `mkdir etc work && mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work /etc &&
    echo other:${remappedRoot - 10}:10 | tee /etc/subuid >/etc/subgid && echo && exec cat`;
  const holder = host.spawn("unshare", ["--mount", "sh", "-c", script], { cwd: host.stateDir });
  await once(must(holder.stdout, "its output"), "data");
  const enter = `--mount=/proc/${holder.pid}/ns/mnt`;
  return {
    ...host,
    spawn: (file, args, options) => host.spawn("nsenter", [enter, file, ...args], options),
  };
}

async function putArchive({ socket }: TestDaemon, path: string, archive: string): Promise<void> {
  const [answer] = await once(
    request({ socketPath: socket, method: "PUT", path }).end(archive),
    "response",
  );
  assert.equal(answer.resume().statusCode, 200);
}
