import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { must } from "../../src/base/assert.ts";
import { mount, unmount } from "../../src/base/kernel/linux.ts";
import { type BuildCall, postBuild, postContext } from "../support/build-client.ts";
import { docker, getJson, TestCluster } from "../support/test-cluster.ts";
import type { TestDaemon } from "../support/test-daemon.ts";
import { packTar } from "../support/test-image.ts";

const from = "FROM base:1";

describe("builds in which buildah alone would give a wrong result", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    // Buildah does not start if it sees this variable, and the folder has no config.json.
    const usual = process.env;
    process.env = { ...usual, DOCKER_CONFIG: "/nonexistent" };
    try {
      cluster = await TestCluster.create({ managers: 0, spares: 1, images: [{ tag: "base:1" }] });
    } finally {
      process.env = usual;
    }
    daemon = must(cluster.spares[0], "the daemon");
  });
  after(async () => await cluster?.destroy());

  async function built(lines: readonly string[], call?: BuildCall) {
    const outcome = await postBuild(daemon, lines, call);
    assert.equal(outcome.error, "", outcome.output);
    return outcome;
  }

  /** What the steps have printed after "=". */
  async function printed(lines: readonly string[], call?: BuildCall): Promise<string[]> {
    return (await built(lines, call)).output.match(/(?<=^= ).*/gm) ?? [];
  }

  const inImage = async (id: string, script: string): Promise<string> =>
    (await docker(daemon, "run", "--rm", "--user=0", id, "sh", "-c", script)).trim();

  for (const { name, lines, script, want } of [
    {
      name: "the destination, owner and mode of COPY",
      lines: [from, "ARG V", "COPY f /d/$V/", "COPY --chown=$V --chmod=6$V f /o"],
      script: "echo /d/* $(stat -c '%u %a' /o)",
      want: "/d/V V 6V",
    },
    {
      name: "a WORKDIR, and a global argument",
      lines: ["ARG V", from, "ARG V", "WORKDIR /w/$V"],
      script: "pwd; ls /w",
      want: "/w/V\nV",
    },
    {
      name: "a trigger",
      lines: [`${from} AS a`, "ONBUILD ARG V", "ONBUILD ENV E=$V", "FROM a"],
      script: "echo $E",
      want: "V",
    },
  ]) {
    it(`gives a changed argument to ${name}`, async () => {
      for (const V of ["11", "22"]) {
        const query = { buildargs: JSON.stringify({ V }) };
        const { id } = await built(lines, { query, files: { f: "" } });
        assert.equal(await inImage(id, script), want.replaceAll("V", V));
      }
    });
  }

  it("mounts the whole of a stage whose last step comes from the cache", async () => {
    const stage = [`${from} AS made`, "RUN echo old > /www/page", "RUN echo new > /www/page"];
    const mount = "RUN --mount=from=made,source=/www,target=/made echo = $(cat /made/page)";
    for (const last of ["first", "second"]) {
      assert.deepEqual(await printed([...stage, from, `${mount} ${last}`]), [`new ${last}`]);
    }
  });

  it("gives each argument the value that it has in Docker", async () => {
    const lines = [
      ...["ARG G=global H=global", `${from} AS parent`, `ARG P="it's" G=own`, "ARG H Q=$G-$H"],
      ...["ARG BUILDOS TARGETOS", "RUN echo = $P $G $H $Q $BUILDOS $TARGETOS"],
      ...["FROM parent", "RUN echo = $P $G $H $Q"],
    ];
    const want = "it's own global own-global";
    assert.deepEqual(await printed(lines), [`${want} linux linux`, want]);
  });

  it("goes on with the layers of the latest build without the cache", async () => {
    const lines = [from, "RUN cat /proc/sys/kernel/random/uuid > /fetched"];
    const old = await built(lines);
    const { id } = await built(lines, { query: { nocache: "1" } });
    assert.notEqual(id, old.id);
    assert.equal((await built(lines)).id, id);
    const shown =
      (await docker(daemon, "inspect", id)) + (await docker(daemon, "history", "--no-trunc", id));
    assert.doesNotMatch(shown, /renewal/);
  });

  it("keeps what a step writes to a VOLUME, and not what it writes to a bind mount", async () => {
    const lines = [
      ...[from, "VOLUME /data", "RUN --mount=target=/c,rw echo new | tee /c/f > /data/f"],
      ...["COPY f /dir/.", "RUN echo = $(cat /data/f /dir/f)"],
    ];
    assert.deepEqual(await printed(lines, { files: { f: "old" } }), ["new old"]);
  });

  it("keeps caches apart by their owners, and in its own folder", async () => {
    const cache = "--mount=type=cache,id=$ID,target=/c,sharing=locked";
    const second = "--mount=type=cache,target=/second,sharing=private";
    const show = "echo = $(stat -c %u /c)";
    const lines = [
      from,
      "ARG ID=../../../../left",
      `RUN ${cache} ${second} ${show}`,
      `RUN ${cache},uid=7 ${second} ${show}`,
    ];
    assert.deepEqual(await printed(lines), ["0", "7"]);
    assert.equal(existsSync(join(daemon.host.stateDir, "d/left")), false);
  });

  it("mounts images, and follows a link that stays in its stage", async () => {
    const mounts =
      "--mount=from=base:1,source=/etc,target=/i --mount=from=0,source=/link,target=/s";
    const lines = [from, "RUN ln -s etc /link", from, `RUN ${mounts} echo = /i/pass* /s/pass*`];
    assert.deepEqual(await printed(lines), ["/i/passwd /s/passwd"]);
  });

  it("gives the triggers of an image its mounts, and keeps them in the image", async () => {
    const trigger = "RUN --mount=type=cache,target=$D --mount=source=f,target=/f echo = $(cat /f)";
    await built([from, "ENV D=/home", `ONBUILD ${trigger}`], { query: { t: "triggers" } });
    for (const f of ["one", "two"]) {
      const { id, output } = await built(["FROM triggers"], { files: { f } });
      assert.match(output, new RegExp(`^# Executing build trigger: RUN .*\\n= ${f}$`, "m"));
      assert.doesNotMatch(await docker(daemon, "inspect", "-f", "{{.Config.OnBuild}}", id), /RUN/);
    }
    assert.equal(
      (await docker(daemon, "inspect", "-f", "{{.Config.OnBuild}}", "triggers")).trim(),
      `[${trigger}]`,
    );
  });

  describe("a mount that names a scratch folder of the host", () => {
    const use = "cat /m/note; touch /m/new";
    const viaLink = (options: string) => `RUN --mount=source=link,target=/m${options} ${use}`;
    // Each Dockerfile gets the folder's path. The context has a link to it.
    const cases: Record<string, (folder: string) => string[]> = {
      "by a link in the context": () => [from, viaLink("")],
      "by a link in a stage": (to) => [from, `RUN ln -s ${to} /link`, from, viaLink(",from=0")],
      "as the cache of a stage": (to) => [
        ...[from, `RUN ln -s ${to} /link`],
        ...[from, viaLink(",from=0,type=cache")],
      ],
      "by a link in a trigger": () => [`${from} AS a`, `ONBUILD ${viaLink(",rw")}`, "FROM a"],
      "by the id of a cache in a trigger": (to) => [
        `${from} AS a`,
        `ONBUILD RUN --mount=type=cache,target=/m,id=${"../".repeat(20)}${to} ${use}`,
        "FROM a",
      ],
      "by an option in quotes": (to) => [
        from,
        `RUN --mount=type=cache,target=/m,id=a,i"d"=${"../".repeat(20)}${to}/new ${use}`,
      ],
      "to change its owner": () => [from, "USER 7", viaLink(",bind-propagation=U")],
      "as an overlay": () => [from, viaLink(",bind-propagation=O")],
    };
    for (const [index, [name, linesFor]] of Object.entries(cases).entries()) {
      it(`does not reach it ${name}`, async () => {
        // The path looks like that of a build's context.
        const folder = join(daemon.host.stateDir, `work/${index}/context`);
        mkdirSync(folder, { recursive: true });
        writeFileSync(join(folder, "note"), "of the host\n");
        const archive = await packTar([
          { name: "Dockerfile", content: linesFor(folder).join("\n") },
          { name: "link", type: "symlink", linkname: folder },
        ]);
        const { output, error } = await postContext(daemon, Readable.from([archive]));
        assert.match(output + error, /RUN --mount=|unknown option of a mount/);
        assert.doesNotMatch(output, /of the host$/m);
        assert.deepEqual([readdirSync(folder), statSync(join(folder, "note")).uid], [["note"], 0]);
      });
    }
  });

  it("copies all files that it is sent, with their names and modes", async () => {
    const content = `${from}\nCOPY . /all\nCOPY pages /some/\nRUN echo = /all/*.log /some/* $(stat -c %a /all/tmp)`;
    const archive = await packTar([
      { name: "Dockerfile", content },
      { name: ".dockerignore", content: "*.log" },
      { name: "sent.log" },
      { name: "pages/[id].js" },
      { name: "pages/i.js" },
      { name: "tmp", type: "directory", mode: 0o1777 },
    ]);
    const { output, error } = await postContext(daemon, Readable.from([archive]));
    assert.equal(error, "");
    assert.match(output, /^= \/all\/sent.log \/some\/\[id\].js \/some\/i.js 1777$/m);
  });

  it("leaves out the Dockerfile and .dockerignore if that excludes them", async () => {
    const content = `${from}\nCOPY . /all\nRUN echo = $(ls -A /all)`;
    for (const [rules, want] of [
      ["Dockerfile\n.*\nsent", "sent"],
      ["*\n!Dockerfile", "Dockerfile sent"],
      ["[z-a]\n**/Dockerfile", ".dockerignore sent"],
    ] as const) {
      const files = [{ name: ".dockerignore", content: rules }, { name: "sent" }];
      const archive = await packTar([{ name: "Dockerfile", content }, ...files]);
      const { output } = await postContext(daemon, Readable.from([archive]));
      assert.equal(/^= (.*)$/m.exec(output)?.[1], want, output);
    }
  });

  it("applies the ignore file of a Dockerfile, which classic clients do not know", async () => {
    const archive = await packTar([
      {
        name: "Dockerfile",
        content: `${from}\nCOPY . /all\nRUN cd /all && echo = $(find . | sort)`,
      },
      { name: "Dockerfile.dockerignore", content: "Dockerfile*\n**/.env\nkeys\nlogs\n!*/public" },
      ...[".env", "a/.env", "a/b", "keys/private", "keys/public", "logs/x"].map((name) => ({
        name,
      })),
    ]);
    const { output } = await postContext(daemon, Readable.from([archive]));
    assert.equal(/^= (.*)$/m.exec(output)?.[1], ". ./a ./a/b ./keys ./keys/public", output);
  });

  it("keeps setuid and setgid in a COPY, also when only they have changed", async () => {
    const stat = "RUN echo = $(stat -c '%a:%u' /f /all/d /all/d/f /owned /plain)";
    const copies = ["d/f /f", ". /all/", "--chown=7 d/* /owned", "--chmod=700 d/f /plain"];
    const content = [from, ...copies.map((rest) => `COPY ${rest}`), stat].join("\n");
    for (const [mode, want] of [
      [0o4755, "4755:0 2755:0 4755:0 4755:7 700:0"],
      [0o755, "755:0 2755:0 755:0 755:7 700:0"],
    ] as const) {
      const archive = await packTar([
        { name: "Dockerfile", content },
        { name: "d", type: "directory", mode: 0o2755, uid: 5 },
        { name: "d/f", content: "x", mode, uid: 5 },
      ]);
      const { output, error } = await postContext(daemon, Readable.from([archive]));
      assert.equal(error, "");
      assert.equal(/^= (.*)/m.exec(output)?.[1], want);
    }
  });

  it("does not silently leave out a name with brackets that a wildcard matches", async () => {
    const files = { "pages/[id].js": "", "pages/i.js": "" };
    const { output, error } = await postBuild(
      daemon,
      [from, "COPY p*/*.js /p/", "RUN echo = /p/*"],
      { files },
    );
    assert.match(
      error || output,
      /line 2: .*pages\/\[id\].js.* needs buildah 1.38|^= \/p\/\[id\].js/m,
    );
  });

  it("runs steps although /run forbids programs", async () => {
    const folder = join(daemon.host.stateDir, "x/build");
    const noexec = 8;
    mkdirSync(folder, { recursive: true });
    mount("tmpfs", folder, "tmpfs", noexec, "");
    try {
      assert.deepEqual(await printed([from, "RUN echo = runs"]), ["runs"]);
    } finally {
      unmount(folder);
    }
  });

  it("builds images without a layer, and builds on them", async () => {
    await built(["FROM scratch"]);
    await built(["FROM scratch", "LABEL a=b"], { query: { t: "empty" } });
    await built(["FROM scratch AS a", "ENV A=1", "FROM a", "ENV B=$A"]);
    const { id } = await built(["FROM empty", "COPY Dockerfile /"]);
    const { Config, RootFS } = await getJson<{
      Config: { Labels: object };
      RootFS: { Layers: string[] };
    }>(daemon, `/images/${id}/json`);
    assert.deepEqual([Config.Labels, RootFS.Layers.length], [{ a: "b" }, 1]);
  });
});
