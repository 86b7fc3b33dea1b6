import assert from "node:assert/strict";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { type BuildCall, postBuild, postContext } from "../../support/builds/build-client.ts";
import { docker, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { packImage, packTar, testImageLayer } from "../../support/images/test-image.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";

const from = "FROM base:1";

describe("builds", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    const images = [{ tag: "base:1", healthcheck: { Test: ["CMD", "true"] } }];
    cluster = await TestCluster.create({ managers: 0, spares: 1, images });
    daemon = must(cluster.spares[0], "the daemon");
  });
  after(async () => await cluster?.destroy());

  const inData = (path: string): string => join(daemon.host.stateDir, "d", path);
  const imageCount = async () => (await getJson<unknown[]>(daemon, "/images/json")).length;

  /** The mounts, unfinished layers and folders of builds. */
  const leftovers = (): string[] => [
    ...readFileSync(`/proc/${daemon.pid}/mounts`, "utf8")
      .split("\n")
      .filter((line) => line.includes(`${daemon.host.stateDir}/x/build/`)),
    ...readdirSync(inData("image/l")).filter((name) => name.startsWith("tmp")),
    ...readdirSync(inData("build/work")),
  ];

  async function built(lines: readonly string[], call?: BuildCall) {
    const outcome = await postBuild(daemon, lines, call);
    assert.equal(outcome.error, "", outcome.output);
    return outcome;
  }

  function project(name: string, files: Readonly<Record<string, string>>): string {
    const folder = join(daemon.host.stateDir, name);
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
    return folder;
  }

  it("builds the needed stages for docker, and stores only the new layer", async () => {
    const folder = project("stages", {
      Dockerfile: `ARG VERSION=0
        FROM 127.0.0.1:1/never-pulled AS unused
        FROM base:$VERSION
        ARG WORD
        RUN echo $WORD > /word
        ${from}
        COPY --link --from=1 /word /
        CMD ["cat", "/word"]`,
    });
    const layers = readdirSync(inData("image/l"));
    const flags = "-t app --label a=b --build-arg VERSION=1 --build-arg WORD=hello".split(" ");
    const env = { ...process.env, DOCKER_BUILDKIT: "0", DOCKER_CONFIG: join(folder, "none") };
    const args = ["-H", `unix://${daemon.socket}`, "build", ...flags, folder];
    const { stdout } = await runCommand("docker", args, { env, timeoutMs: 100_000 });
    assert.match(stdout, /^Step 3\/6 : RUN echo \$WORD > \/word$/m);
    assert.match(stdout, /---> \w+\nSuccessfully built \w{12}\nSuccessfully tagged app:latest\n$/);
    assert.match(await docker(daemon, "run", "--rm", "app"), /^hello/);
    const format = "{{.Config.Labels}} {{.Config.Healthcheck.Test}}";
    assert.match(await docker(daemon, "inspect", "-f", format, "app"), /^map\[a:b\] \[CMD true\]/);
    const added = readdirSync(inData("image/l")).filter((name) => !layers.includes(name));
    assert.ok(added.length > 0);
    assert.ok(added.every((name) => !readdirSync(inData(`image/l/${name}`)).includes("bin")));
  });

  it("builds a layer again that is known to be damaged", async () => {
    const folder = project("damaged", { Dockerfile: `${from}\nCOPY fragile /`, fragile: "sound" });
    const build = () => skep(daemon, "build", "-t", "fragile", folder);
    const save = () => daemon.skep("image", "save", "-o", `${folder}.tar`, "fragile");
    await build();
    const files = readdirSync(inData("image/l")).map((name) => inData(`image/l/${name}/fragile`));
    writeFileSync(must(files.find(existsSync), "the layer's file"), "wrong");
    assert.equal((await save()).exitCode, 1);
    await build();
    assert.equal((await save()).exitCode, 0);
    assert.equal(await docker(daemon, "run", "--rm", "fragile", "cat", "/fragile"), "sound");
  });

  it("builds for skep, without ignored files and with a secret that stays out of the image", async () => {
    const folder = project("own", {
      Dockerfile: `${from}
        COPY . /app
        RUN --mount=type=secret,id=token tr a-z A-Z < /run/secrets/token`,
      ".dockerignore": "*\n!src/*.js",
      ...{ "src/a.js": "", "src/a.log": "", token: "sesame\n" },
    });
    const secret = `--secret=id=token,src=${folder}/token`;
    assert.match(await skep(daemon, "build", "-t", "own", secret, folder), /^SESAME$/m);
    const files = await docker(daemon, "run", "--rm", "own", "find", "/app", "/run", "-type", "f");
    assert.equal(files.trim(), "/app/src/a.js");
  });

  it("repeats a step only when a mounted file changes or on request, and keeps cache mounts", async () => {
    const mounts = "--mount=source=a,target=/a --mount=target=/c,type=cache";
    const lines = [from, `RUN ${mounts} cat /a >> /c/all; cat /c/all`];
    const first = await built(lines, { files: { a: "1" } });
    const second = await built(lines, { files: { a: "1", other: "" } });
    assert.match(second.output, /^ ---> Using cache$/m);
    assert.equal(second.id, first.id);
    assert.match((await built(lines, { files: { a: "2" } })).output, /^12/m);
    const again = await built(lines, { files: { a: "1" }, query: { nocache: "1" } });
    assert.notEqual(again.id, first.id);
  });

  it("takes no setting from its cache when a build argument or its default has changed", async () => {
    const settings = ['ENV A="$V"', "LABEL a=$V", 'VOLUME ["/$V"]', "EXPOSE $V", "USER $V"];
    const format =
      "{{with .Config}}{{.Env}} {{.Labels}} {{.Volumes}} {{.ExposedPorts}} {{.User}}{{end}}";
    const ids: string[] = [];
    for (const [declared, given, value] of [
      ["ARG V=1", {}, 1],
      ["ARG V=1", { V: "2" }, 2],
      ["ARG V=3", {}, 3],
      ["ARG V=1", {}, 1],
    ] as const) {
      const query = { buildargs: JSON.stringify(given) };
      const { id } = await built([from, declared, ...settings], { query });
      const want = `A=${value}] map[a:${value}] map[/${value}:{}] map[${value}/tcp:{}] ${value}\n`;
      const shown = await docker(daemon, "inspect", "-f", format, id);
      assert.equal(shown.slice(-want.length), want);
      assert.match(await docker(daemon, "history", "--no-trunc", id), /ENV A="\$V" /);
      ids.push(id);
    }
    assert.equal(ids[3], ids[0]);
  });

  it("repeats a step when a stage that it mounts changes", async () => {
    for (const word of ["one", "two"]) {
      const lines = [from, `RUN echo ${word} > /x`, from, "RUN --mount=from=0,target=/s cat /s/x"];
      assert.ok((await built(lines)).output.includes(`\n${word}\n`));
    }
  });

  it("leaves the targets of mounts as they were, and creates each WORKDIR", async () => {
    const run = "RUN --mount=type=cache,target=/home --mount=type=tmpfs,target=/new echo > /home/x";
    const { id, output } = await built([
      ...[
        "FROM scratch",
        "COPY --from=base:1 /bin /bin",
        "WORKDIR /home",
        "COPY --chown=7 Dockerfile .",
        run,
        "WORKDIR /last",
      ],
      ...[
        from,
        "RUN --mount=from=0,target=/s cd /s && echo $(stat -c %n:%u * home/*)",
        "WORKDIR /end",
      ],
    ]);
    assert.match(output, /^bin:0 home:0 last:0 home\/Dockerfile:7$/m);
    assert.match(output, /^Step 9\/9 : WORKDIR \/end\n ---> \w+\nSuccessfully/m);
    const history = await getJson<{ CreatedBy: string }[]>(daemon, `/images/${id}/history`);
    assert.match(history[0]?.CreatedBy ?? "", /WORKDIR \/end/);
    assert.doesNotMatch(JSON.stringify(history), /skep-mount|context-|COPY/);
  });

  it("uses the layers of a base in place, even if one is repeated and the image is removed meanwhile", async () => {
    const twice = await packTar([{ name: "only-in-store", content: "kept\n" }]);
    const file = join(daemon.host.stateDir, "odd.tar");
    writeFileSync(file, await packImage({ tag: "odd" }, [twice, await testImageLayer(), twice]));
    await docker(daemon, "load", "-i", file);
    let removal: Promise<{ status: number }> | undefined;
    const onOutput = (): void => {
      removal ??= daemon.api("DELETE", "/images/odd");
    };
    const { id } = await built(["FROM odd", "RUN cp /only-in-store /copy"], { onOutput });
    assert.equal((await removal)?.status, 200);
    assert.equal(
      (await runCommand("find", [inData("build"), "-name", "only-in-store"])).stdout,
      "",
    );
    assert.match(
      await docker(daemon, "run", "--rm", id, "cat", "/copy", "/only-in-store"),
      /^kept\nkept/,
    );
  });

  it("pulls a base image with the client's login", async () => {
    const registry = await TestRegistry.start(daemon.host, "host");
    try {
      const open = `${(await registry.serve()).address}/private`;
      await daemon.api("POST", `/images/base:1/tag?repo=${open}`);
      await docker(daemon, "push", open);
      const { address } = await registry.serve((request, answer) => {
        if (request.headers.authorization === basic("ann:secret"))
          registry.forward(request, answer);
        else answer.writeHead(401, { "www-authenticate": 'Basic realm="test"' }).end();
      });
      const Dockerfile = `FROM ${address}/private`;
      assert.match((await postBuild(daemon, [Dockerfile])).error, /^Dockerfile line 1: .*login/);
      const auths = { [address]: { auth: btoa("ann:secret") } };
      const folder = project("login", { Dockerfile, "config.json": JSON.stringify({ auths }) });
      const env = { ...process.env, DOCKER_BUILDKIT: "0", DOCKER_CONFIG: folder };
      for (const client of ["docker", binaries.skep]) {
        const args = ["-H", `unix://${daemon.socket}`, "build", "--pull", folder];
        assert.match(
          (await runCommand(client, args, { env, timeoutMs: 100_000 })).stdout,
          /Pulling.*Successfully built/s,
        );
      }
    } finally {
      registry.close();
    }
  });

  it("does not take a step from the cache for a base with other settings", async () => {
    for (const version of ["1", "2"]) {
      await built([from], { query: { t: "labelled", labels: JSON.stringify({ version }) } });
      const { id } = await built(["FROM labelled", "USER web"]);
      const image = await getJson<{ Config: { Labels: object } }>(daemon, `/images/${id}/json`);
      assert.deepEqual(image.Config.Labels, { version });
    }
  });

  it("does not take an image of another platform from the cache", async () => {
    for (const architecture of ["s390x", "riscv64"]) {
      const query = { platform: `linux/${architecture}` };
      const { id } = await built(["FROM scratch", "COPY Dockerfile /"], { query });
      const image = await getJson<{ Architecture: string }>(daemon, `/images/${id}/json`);
      assert.equal(image.Architecture, architecture);
    }
  });

  it("pulls a base image that is missing, and one that was made here only on request", async () => {
    const storage = { filesystem: { rootdirectory: join(daemon.host.stateDir, "pushed") } };
    const config = JSON.stringify({ version: "0.1", storage, http: { addr: "127.0.0.1:5000" } });
    const args = ["serve", join(project("registry", { config }), "config")];
    const registry = daemon.host.spawn("docker-registry", args, { stdio: "ignore" });
    try {
      const t = "127.0.0.1:5000/base:1";
      const pushed = await built([from, "ENV ORIGIN=registry"], { query: { t } });
      await until("the push", 60_000, async () => (await daemon.skep("push", t)).exitCode === 0);
      await daemon.api("DELETE", `/images/${t}`);
      assert.match((await built([`FROM ${t}`])).output, /^Pulling/);
      const local = await built([from], { query: { t } });
      assert.equal((await built([`FROM ${t}`])).id, local.id);
      assert.equal((await built([`FROM ${t}`], { query: { pull: "1" } })).id, pushed.id);
    } finally {
      registry.kill("SIGKILL");
    }
  });

  it("runs steps in the chosen network and with the chosen limits, several builds at once", async () => {
    const IPAM = { Config: [{ Subnet: "10.9.8.0/24" }] };
    await daemon.api("POST", "/networks/create", { Name: "own", IPAM });
    const memory = "/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes";
    const show = `RUN ip -o -4 addr; cat /etc/hosts /etc/resolv.conf ${memory}; ulimit -n`;
    const ulimits = JSON.stringify([{ Name: "nofile", Soft: 321, Hard: 321 }]);
    const query = { extrahosts: "db:10.9.8.9", memory: "67108864", ulimits, nocache: "1" };
    const [own = "", none = "", host = ""] = await Promise.all(
      ["own", "none", "host"].map(async (networkmode) => {
        return (await built([from, show], { query: { ...query, networkmode } })).output;
      }),
    );
    assert.match(own, /inet 10\.9\.8\.2\/24.*10\.9\.8\.9\tdb.*nameserver 127\.0\.0\.11/s);
    assert.match(own, /^67108864$.*^321$/ms);
    assert.doesNotMatch(none, /inet (?!127)/);
    assert.ok(host.includes(`inet ${daemon.host.ip}/`), host);
    assert.equal((await daemon.api("DELETE", "/networks/own")).status, 204);
  });

  for (const [line, want] of [
    ["RUNN true", /^dockerfile parse error on line 3: unknown instruction: RUNN$/],
    ["RUN exit 7", /^Dockerfile line 3: The command '.* exit 7' returned a non-zero code: 7$/],
    ["RUN false no space left on device", /returned a non-zero code: 1$/],
    ["COPY missing /", /^Dockerfile line 3: COPY failed: .*missing.*no such file/],
    ["FROM Upper", /^Dockerfile line 3: invalid reference format/],
  ] as const) {
    it(`names the line of "${line}", and adds no image`, async () => {
      const before = await imageCount();
      assert.match((await postBuild(daemon, [from, "", line])).error, want);
      assert.equal(await imageCount(), before);
    });
  }

  it("refuses wrong settings before the first step", async () => {
    for (const [query, want] of [
      [{ t: "Upper" }, /invalid reference format/],
      [{ target: "none" }, /target stage "none" could not be found/],
      [{ platform: "linux//" }, /platform/],
      [{ networkmode: "missing" }, /network missing not found/],
      [{ extrahosts: "db:here" }, /invalid IP address in add-host/],
      [{ buildargs: "[1]" }, /invalid buildargs/],
      [{ version: "2", remote: "http://127.0.0.1:1/r.git" }, /does not fetch build contexts/],
    ] as const) {
      const { status, error } = await postBuild(daemon, [from], { query });
      assert.match(error, want);
      assert.ok(status >= 400);
    }
  });

  it("refuses a context that is no archive, or that leads out of its folder", async () => {
    const outside = join(project("outside", { Dockerfile: from }), "Dockerfile");
    for (const [bytes, want] of [
      [Buffer.alloc(2000, "text"), /the build context is not a tar archive/],
      [await packTar([{ name: "../x" }]), /the build context is refused/],
      [
        await packTar([{ name: "Dockerfile", type: "symlink", linkname: outside }]),
        /Cannot locate/,
      ],
    ] as const) {
      const { status, error } = await postContext(daemon, Readable.from([bytes]));
      assert.match(error, want);
      assert.equal(status, 400);
    }
  });

  for (const fault of ["the client goes", "the daemon is killed"]) {
    it(`ends the step and frees its space when ${fault}`, async () => {
      const before = await imageCount();
      const sleep = `sleep 100.${process.pid}`;
      const isRunning = async () => (await tryCommand("pgrep", ["-fx", sleep])).exitCode === 0;
      const client = new AbortController();
      const run = "RUN --mount=type=cache,target=/c,sharing=locked --mount=target=/context";
      const lines = [from, `${run} touch /unfinished && /bin/env ${sleep}`];
      const broken = assert.rejects(postBuild(daemon, lines, { signal: client.signal }));
      await until("the step", 60_000, isRunning, 100);
      if (fault === "the client goes") client.abort();
      else await daemon.stop("SIGKILL");
      await broken;
      await until("the end of the step", 30_000, async () => !(await isRunning()), 100);
      if (daemon.pid === undefined) await daemon.start();
      await until("the cleanup", 30_000, async () => {
        const { stdout } = await tryCommand("find", [inData(""), "-name", "unfinished"]);
        return stdout === "" && readdirSync(inData("build/work")).length === 0;
      });
      assert.equal(await imageCount(), before);
      assert.deepEqual(leftovers(), []);
      await built([from, `${run} echo ${fault}`]);
    });
  }

  it("leaves no mount or half layer when the daemon is killed at any step, and keeps its cache", async () => {
    const many = "mkdir /many && cd /many && seq 1500 | xargs touch";
    const lines = (round: number) => [
      ...[from, `RUN ${many} && echo round ${round} is written`, "COPY f /f"],
      ...[from, "COPY --from=0 /many /many", `RUN ls /many | wc -l > /count-${round}`],
    ];
    const files = { f: "" };
    const { id } = await built(lines(0), { files });
    for (const [index, moment] of [/^round . is written/m, /: COPY --from/, /: RUN ls/].entries()) {
      let killed: Promise<void> | undefined;
      const onOutput = (output: string): void => {
        if (moment.test(output)) killed ??= daemon.stop("SIGKILL");
      };
      await postBuild(daemon, lines(index + 1), { files, onOutput }).catch(() => {});
      await must(killed, "the kill");
      await daemon.start();
      await until("the cleanup", 30_000, () => leftovers().length === 0);
      const again = await built(lines(index + 1), { files });
      const count = await docker(daemon, "run", "--rm", again.id, "cat", `/count-${index + 1}`);
      assert.equal(count.trim(), "1500");
    }
    assert.equal((await built(lines(0), { files })).id, id);
  });

  it("removes the cache of earlier versions at its start", async () => {
    await daemon.stop();
    mkdirSync(inData("build/cache/storage/overlay"), { recursive: true });
    symlinkSync(inData("image/l"), inData("build/cache/storage/overlay/diff"));
    await daemon.start();
    await until("its removal", 30_000, () => !existsSync(inData("build/cache/storage")));
    await built([from, "RUN echo the base is whole"]);
  });

  it("shows and prunes the cache, and keeps the images", async () => {
    const { id } = await built([from, "RUN cp /bin/busybox /copy"]);
    const usage = await getJson<{ BuilderSize: number }>(daemon, "/system/df");
    assert.ok(usage.BuilderSize > 100_000);
    assert.match(await skep(daemon, "builder", "prune"), /Total reclaimed space: [\d.]+ ?MB/);
    assert.equal(existsSync(inData("build/cache")), false);
    assert.equal((await getJson<typeof usage>(daemon, "/system/df")).BuilderSize, 0);
    await getJson(daemon, `/images/${id}/json`);
  });

  it("frees the space when a context or a layer fills the disk, and builds again", async () => {
    await daemon.api("POST", "/build/prune");
    mkdirSync(inData("build"), { recursive: true });
    mount("tmpfs", inData("build"), "tmpfs", 0, "size=16m");
    try {
      // The layers go into the image store, which has room for neither of the smaller files.
      mount("tmpfs", inData("image/l"), "tmpfs", 0, "size=4m");
      for (const megabytes of [20, 10, 6]) {
        const files = { big: "x".repeat(megabytes * 2 ** 20) };
        const { error } = await postBuild(daemon, ["FROM scratch", "COPY big /"], { files });
        assert.match(error, /no space left on device.*free space in/s);
        assert.deepEqual(readdirSync(inData("build"), { recursive: true }), ["work"]);
        assert.deepEqual(readdirSync(inData("image/l")), []);
      }
      unmount(inData("image/l"));
      await built([from, "RUN touch /small"]);
    } finally {
      unmount(inData("image/l"));
      unmount(inData("build"));
    }
  });
});
