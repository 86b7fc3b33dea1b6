import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ImageHistoryJson } from "../../../src/api/wire/image.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { docker, failed, getJson, skep } from "../../support/cluster/test-cluster.ts";
import { binaries, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage, packImage, packTar, sha256 } from "../../support/images/test-image.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";

interface Inspected {
  Id: string;
  Parent: string;
  Author: string;
  Comment: string;
  Architecture: string;
  RepoDigests: string[];
  RootFS: { Layers: string[] };
  Config: Record<string, unknown>;
}

const hasDockerd = spawnSync("dockerd", ["--version"]).status === 0;
const edits = `set -e; rm /bin/wget; rm -r /home; mkdir /home; cd /www; echo one >a; ln a hard; ln -s /nowhere soft
busybox mkfifo pipe; busybox mknod null c 1 3; touch empty ü${"x".repeat(150)}; chmod 0 empty; seq 200000 >large
chown 1000660000:300000 a; chmod 4750 a; touch -t 210001010000 large`;
const listing = `ls /bin /home; stat -c '%N %F %a %u %g %h %s %Y %t:%T' /www/*; md5sum /www/large`;

describe("push, commit and import", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let daemon: TestDaemon;
  let registry: TestRegistry;
  let address = "";
  let edited = "";

  const path = (name: string) => join(daemon.host.stateDir, name);
  const inspect = (name: string, at = daemon) => getJson<Inspected>(at, `/images/${name}/json`);
  const run = (image: string, script: string, at = daemon) =>
    docker(at, "run", "--rm", "--network=none", "--pull=never", image, "sh", "-c", script);
  const skopeo = (...args: string[]) => daemon.host.exec(["skopeo", "--insecure-policy", ...args]);
  const rawManifest = (name: string) =>
    skopeo("inspect", "--raw", "--tls-verify=false", `docker://${name}`);
  const copy = (from: string, to: string, ...flags: string[]) =>
    skopeo("copy", "--src-tls-verify=false", "--dest-tls-verify=false", ...flags, from, to);
  const digestIn = (output: string) =>
    must(/digest: (\S+)/i.exec(output)?.[1], `a digest in ${output}`);

  function file(name: string, content: string | Buffer): string {
    writeFileSync(path(name), content, { mode: 0o755 });
    return path(name);
  }

  async function push(image: string, name: string): Promise<string> {
    await docker(daemon, "tag", image, name);
    return await docker(daemon, "push", name);
  }

  before(async () => {
    network = await createHosts(2);
    const host = must(network.hosts[0], "a host");
    daemon = new TestDaemon(host, "skepd", ["--config-file", join(host.stateDir, "daemon.json")]);
    file(
      "daemon.json",
      JSON.stringify({
        proxies: { "https-proxy": "http://me:secret@127.0.0.1:9", "no-proxy": host.ip },
      }),
    );
    [registry] = await Promise.all([TestRegistry.start(host, "host"), daemon.start()]);
    ({ address } = await registry.serve());
    await docker(daemon, "load", "-i", file("base.tar", await buildTestImage()));
    edited = await docker(
      daemon,
      "run",
      "--name=edited",
      "--network=none",
      "-e",
      "A=1",
      "skep-test",
      "sh",
      "-c",
      `${edits}; ${listing}`,
    );
    await docker(
      daemon,
      "commit",
      "-a",
      "Ann",
      "-m",
      "edits",
      "-c",
      'CMD ["id"]',
      "-c",
      "ENV B=$A",
      "edited",
      "app:1",
    );
  });
  after(async () => {
    registry?.close();
    await network?.destroy();
  });

  it("commits files of every kind, removals, settings and the history", async () => {
    assert.equal(await run("app:1", listing), edited);
    const [image, base] = [await inspect("app:1"), await inspect("skep-test")];
    assert.deepEqual(
      [image.Author, image.Comment, image.Parent, image.Config["Cmd"]],
      ["Ann", "edits", base.Id, ["id"]],
    );
    assert.deepEqual(
      new Set(image.Config["Env"] as string[]),
      new Set(["PATH=/bin", "A=1", "B=1"]),
    );
    const [top, below] = await getJson<ImageHistoryJson[]>(daemon, "/images/app:1/history");
    assert.deepEqual(
      [top?.Size, top?.Comment, below?.Tags],
      [1_288_907, "edits", ["skep-test:latest"]],
    );
    assert.match(
      await skep(daemon, "commit", "--pause=false", "-m", "again", "edited", "app:2"),
      /^sha256:/,
    );
    assert.match(
      await skep(daemon, "history", "app:2"),
      /sh -c set -e.*again\n.*busybox on scratch/,
    );
  });

  it("keeps a large owner and a binary file capability through cp and commit", async () => {
    const standIn = "?".repeat(20);
    const pax = { uid: "1000660000", "SCHILY.xattr.security.capability": standIn };
    const input = await packTar([
      { name: "grep", mode: 0o755, pax, content: readFileSync("/bin/busybox") },
    ]);
    // This is cap_setgid,cap_setuid=ep.
    input.write("01000002c0".padEnd(40, "0"), input.indexOf(standIn), "hex");
    await docker(daemon, "create", "--name=capable", "--user=5", "skep-test", "true");
    const copyIn = `docker -H unix://${daemon.socket} cp - capable:/ <${file("capable.tar", input)}`;
    await runCommand("sh", ["-c", copyIn]);
    await docker(daemon, "commit", "capable", "capable");
    assert.match(
      await run("capable", "stat -c %u /grep; /grep CapEff /proc/self/status"),
      /^1000660000\nCapEff:\s0+c0\n/,
    );
  });

  it("copies the hosts file of a container that has ended", async () => {
    assert.match(await docker(daemon, "cp", "edited:/etc/hosts", "-"), /localhost/);
  });

  it("shows the proxy of daemon.json without its password", async () => {
    const { HttpsProxy } = await getJson<{ HttpsProxy: string }>(daemon, "/info");
    assert.equal(HttpsProxy, "http://xxxxx:xxxxx@127.0.0.1:9");
  });

  it("refuses wrong requests and adds no image", async () => {
    const before = await getJson(daemon, "/images/json");
    for (const [route, status, want] of [
      ["/commit?container=absent", 404, /No such container/],
      ["/commit?container=edited&repo=UPPER", 400, /lower case/],
      ["/commit?container=edited&changes=RUN+true", 400, /RUN is not a valid change/],
      ["/images/create?fromSrc=-", 400, /not a tar archive/],
      ["/images/create?fromSrc=rootfs.tar", 400, /neither an HTTP/],
      [`/images/create?fromSrc=http://${address}/absent`, 500, /answered 404/],
      [`/images/${address}/absent/push`, 404, /does not exist locally/],
    ] as const) {
      const answer = await daemon.api("POST", route, {});
      assert.match(JSON.stringify(answer.body), want);
      assert.equal(answer.status, status, route);
    }
    assert.match(failed("search", await daemon.docker("search", `${address}/app`)), /because/);
    assert.deepEqual(await getJson(daemon, "/images/json"), before);
  });

  it("keeps the digest through push, skopeo, pull, save and load, and sends no layer twice", async () => {
    const digest = digestIn(await push("app:1", `${address}/app:1`));
    assert.equal(sha256(Buffer.from(await rawManifest(`${address}/app:1`))), digest);
    assert.ok((await inspect("app:1")).RepoDigests.includes(`${address}/app@${digest}`));
    assert.equal(
      (await push("app:1", `${address}/app:2`)).match(/Layer already exists/g)?.length,
      2,
    );
    assert.equal((await push("app:1", `${address}/other:1`)).match(/Mounted from app/g)?.length, 2);
    assert.match(
      await skep(daemon, "push", "--all-tags", `${address}/app`),
      /^1: digest.*\n2: digest/m,
    );
    await copy(`docker://${address}/app:1`, `docker://${address}/copy:1`, "--preserve-digests");
    const { Id } = await inspect("app:1");
    await docker(daemon, "rmi", "--force", Id);
    assert.equal(digestIn(await docker(daemon, "pull", `${address}/copy:1`)), digest);
    await docker(daemon, "save", "-o", path("copy.tar"), `${address}/copy`);
    await docker(daemon, "rmi", Id);
    await docker(daemon, "load", "-i", path("copy.tar"));
    await docker(daemon, "tag", Id, "app:1");
    assert.equal(digestIn(await push(Id, `${address}/third:1`)), digest);
  });

  it("loads, pushes and pulls layers in zstd unchanged", async () => {
    const source = file("z.tar", await buildTestImage({ files: { z: "in zstd" } }));
    await copy(
      `docker-archive:${source}`,
      `oci-archive:${path("z.oci")}:z:1`,
      "--dest-compress-format=zstd",
    );
    const manifest = await skopeo("inspect", "--raw", `oci-archive:${path("z.oci")}`);
    assert.match(manifest, /tar\+zstd/);
    await docker(daemon, "load", "-i", path("z.oci"));
    assert.equal(digestIn(await push("z:1", `${address}/z`)), sha256(Buffer.from(manifest)));
    await docker(daemon, "rmi", "z:1", `${address}/z`);
    await docker(daemon, "pull", `${address}/z`);
    assert.equal(await run(`${address}/z`, "cat /z"), "in zstd");
  });

  it("imports exported files and URLs, and reads xz and bzip2", async () => {
    await docker(daemon, "export", "-o", path("flat.tar"), "edited");
    await runCommand("tar", ["-tf", path("flat.tar"), "etc/passwd"]);
    await docker(daemon, "import", "-c", "ENV PATH=/bin", path("flat.tar"), "flat:1");
    assert.equal(await run("flat:1", listing), edited);
    const layer = await packTar([{ name: "BZh9", content: "text" }]);
    for (const [program, suffix] of [
      ["xz", "xz"],
      ["bzip2", "bz2"],
    ] as const) {
      await runCommand(program, [
        file("layer", layer),
        file("image", await packImage({ tag: `${program}:1` }, [layer])),
      ]);
      assert.match(
        await docker(daemon, "load", "-i", path(`image.${suffix}`)),
        new RegExp(`Loaded image: ${program}:1`),
      );
      const web = await registry.serve((_, answer) =>
        answer.end(readFileSync(path(`layer.${suffix}`))),
      );
      const id = await skep(
        daemon,
        "import",
        program === "xz" ? `http://${web.address}/a?secret` : path("layer.bz2"),
      );
      const { RootFS, Comment } = await inspect(id.trim());
      assert.deepEqual(RootFS.Layers, [sha256(layer)]);
      assert.match(Comment, /^Imported from (-|http:.*\/a)$/);
    }
  });

  it("makes the client pull the platform that a container asks for", async () => {
    const source = file("small.tar", await packTar([{ name: "file" }]));
    const name = `${address}/multi`;
    const manifests: object[] = [];
    for (const architecture of ["arm64", "amd64"]) {
      await docker(daemon, "import", "--platform", architecture, source, name);
      const [, digest, size] =
        /digest: (\S+) size: (\d+)/.exec(await docker(daemon, "push", name)) ?? [];
      manifests.push({
        mediaType: "application/vnd.docker.distribution.manifest.v2+json",
        digest,
        size: Number(size),
        platform: { os: "linux", architecture },
      });
    }
    const mediaType = "application/vnd.docker.distribution.manifest.list.v2+json";
    const list = JSON.stringify({ schemaVersion: 2, mediaType, manifests });
    await daemon.host.exec([
      "curl",
      "-fsS",
      "-XPUT",
      `-HContent-Type: ${mediaType}`,
      "-d",
      list,
      `http://${address}/v2/multi/manifests/latest`,
    ]);
    for (const [platform, want] of [
      ["linux/arm64/v8", "arm64"],
      ["linux/x86_64", "amd64"],
    ]) {
      const id = await docker(
        daemon,
        "create",
        `--platform=${platform}`,
        "--network=none",
        name,
        "none",
      );
      const { Image } = await getJson<{ Image: string }>(daemon, `/containers/${id.trim()}/json`);
      assert.equal((await inspect(Image)).Architecture, want);
    }
  });

  it("keeps all platforms of a manifest list through load, save and push", async () => {
    const archive = path("list.tar");
    await copy(`docker://${address}/multi`, `oci-archive:${archive}:list:1`, "--all");
    const list = await skopeo("inspect", "--raw", `oci-archive:${archive}`);
    await docker(daemon, "load", "-i", archive);
    await docker(daemon, "save", "-o", archive, "list:1");
    await docker(daemon, "rmi", "--force", (await inspect("list:1")).Id);
    await docker(daemon, "load", "-i", archive);
    assert.equal(digestIn(await push("list:1", `${address}/list`)), sha256(Buffer.from(list)));
    await docker(daemon, "pull", "--platform=arm64", `${address}/list`);
    assert.equal((await inspect(`${address}/list`)).Architecture, "arm64");
  });

  it("logs in to a registry with a private authority, and shares the login with docker or a helper", async () => {
    const tls = await registry.certificate(`IP:${daemon.host.ip}`);
    const { port } = await registry.serve((incoming, answer) => {
      if (incoming.headers.authorization === basic("ann:a:b")) registry.forward(incoming, answer);
      else answer.writeHead(401, { "www-authenticate": 'Basic realm="x"' }).end();
    }, tls);
    const server = `${daemon.host.ip}:${port}`;
    const env = {
      ...process.env,
      DOCKER_CONFIG: path("docker-config"),
      PATH: `${path("")}:${process.env["PATH"]}`,
    };
    const cli = (line: string, input = "") =>
      tryCommand(binaries.skep, ["-H", `unix://${daemon.socket}`, ...line.split(" ")], {
        env,
        input,
      });
    const login = (password: string) =>
      cli(`login -u ann --password-stdin https://${server}/`, `${password}\n`);
    assert.match(failed("login", await login("a:b")), /ca\.crt/);
    registry.addToCertsFolder(server, "ca.crt", tls.cert);
    assert.match(failed("login", await login("wrong")), /incorrect username or password/);
    assert.match((await login("a:b")).stdout, /Login Succeeded/);
    assert.equal(statSync(path("docker-config/config.json")).mode & 0o777, 0o600);
    await push("app:1", `${server}/app:1`);
    await cli(`logout ${server}`);
    assert.match(failed("push", await cli(`push ${server}/app:1`)), /push access denied/);

    file(
      "docker-credential-test",
      `#!/bin/sh\ncase $1 in store) cat >$0.kept;; get) cat $0.kept;; erase) : >$0.kept;; esac\n`,
    );
    const settings = { credHelpers: { [server]: "test" }, detachKeys: "ctrl-x" };
    const config = file("docker-config/config.json", JSON.stringify(settings));
    await login("a:b");
    assert.deepEqual(JSON.parse(readFileSync(config, "utf8")), {
      ...settings,
      auths: { [server]: {} },
    });
    assert.match((await cli(`push ${server}/app:1`)).stdout, /digest: /);
    await cli(`logout ${server}`);
    assert.equal(readFileSync(path("docker-credential-test.kept"), "utf8"), "");
  });

  it(`exchanges archives of several images with Docker${hasDockerd ? "" : " (skipped: no dockerd)"}`, async function () {
    if (!hasDockerd) this.skip();
    const peer = new TestDaemon(must(network.hosts[1], "a host"), "dockerd", [
      "--bridge=none",
      "--iptables=false",
    ]);
    await peer.start();
    await docker(daemon, "save", "-o", path("ours.tar"), "app:1", "skep-test");
    await docker(peer, "load", "-i", path("ours.tar"));
    for (const name of ["app:1", "skep-test"])
      assert.equal((await inspect(name, peer)).Id, (await inspect(name)).Id);
    assert.equal(await run("app:1", listing, peer), edited);
    const theirs = await docker(
      peer,
      "run",
      "--name=edited",
      "--network=none",
      "skep-test",
      "sh",
      "-c",
      `${edits}; ${listing}`,
    );
    await docker(peer, "commit", "edited", "theirs:1");
    await docker(peer, "save", "-o", path("theirs.tar"), "theirs:1", "app:1");
    await docker(daemon, "load", "-i", path("theirs.tar"));
    assert.equal(await run("theirs:1", listing), theirs);
    assert.deepEqual(
      await getJson(daemon, "/images/theirs:1/history"),
      await getJson(peer, "/images/theirs:1/history"),
    );
    await peer.stop();
  });
});
