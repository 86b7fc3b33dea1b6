import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { must } from "../../../src/base/assert.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { type BuildCall, postBuild, postContext } from "../../support/builds/build-client.ts";
import { docker, getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { packTar } from "../../support/images/test-image.ts";

const from = "FROM base:1";

describe("the results of builds", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 1, images: [{ tag: "base:1" }] });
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

  it("lets a step make the folder of a VOLUME, and does not repeat one that fails with it", async () => {
    const lines = [
      from,
      "VOLUME /made",
      "RUN mkdir /made && echo = made",
      "RUN echo = once; false",
    ];
    const { output, error } = await postBuild(daemon, lines);
    assert.deepEqual(output.match(/^= .*/gm), ["= made", "= once"]);
    assert.match(error, /^Dockerfile line 4: /);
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
    assert.match(error || output, /^= \/p\/\[id\].js/m);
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

  it("runs Docker's recipe for apt, with locked caches in any order and in stages side by side", async () => {
    const [a, b] = ["/var/cache/apt", "/var/lib/apt"].map(
      (target) => `--mount=type=cache,target=${target},sharing=locked`,
    );
    // Making the folder fails if another step has the cache meanwhile.
    const alone = "mkdir /var/lib/apt/lock && sleep 0.3 && rmdir /var/lib/apt/lock && echo =";
    const lines = [
      ...[`${from} AS one`, `RUN ${a} ${b} ${alone} 1`, `RUN ${a} ${b} ${alone} 2`],
      ...[from, `RUN ${b} ${a} ${alone} 3`, "COPY --from=one /etc/passwd /copied"],
    ];
    assert.deepEqual(
      (await printed(lines)).sort((a, b) => a.localeCompare(b)),
      ["1", "2", "3"],
    );
  });

  it("runs independent stages side by side, and shows the output of each step in one piece", async () => {
    const meet = (own: string, other: string) =>
      `RUN --mount=type=cache,target=/meet echo = ${own}; touch /meet/${own}; ` +
      `for i in $(seq 300); do [ -e /meet/${other} ] && echo = ${own} met && break; sleep 0.1; done`;
    const lines = [from, meet("a", "b"), from, meet("b", "a"), "COPY --from=0 /etc/passwd /copied"];
    assert.match((await printed(lines)).join(), /^(a,a met,b,b met|b,b met,a,a met)$/);
  });

  it("gives stages that run side by side a localhost each", async () => {
    const meet = (own: string, other: string) =>
      `touch /meet/${own}; until [ -e /meet/${other} ]; do sleep 0.1; done`;
    const serve = (own: string, other: string) =>
      `RUN --mount=type=cache,id=pages,target=/meet echo ${own} > /www/index.html; httpd -h /www; ${meet(own, other)}; ` +
      `echo = $(printf 'GET / HTTP/1.0\\n\\n' | nc 127.0.0.1 80 | tail -1); ${meet(`${own}2`, `${other}2`)}`;
    const lines = [from, serve("a", "b"), from, serve("b", "a"), "COPY --from=0 /www /other"];
    assert.deepEqual(new Set(await printed(lines)), new Set(["a", "b"]));
  });

  it("ends the other stages when a step fails, and shows that step last", async () => {
    const lines = [from, "RUN sleep 1000", from, "RUN echo why; exit 3", "COPY --from=0 /etc /e"];
    const { output, error } = await postBuild(daemon, lines);
    assert.match(error, /^Dockerfile line 4: .* non-zero code: 3$/);
    assert.match(output, /: RUN echo why; exit 3\nwhy\n$/);
  });

  it("runs and copies heredocs, and passes over those of a stage that is not built", async () => {
    const lines = [
      ...[from, "RUN <<END", "exit 1", "END"],
      ...[from, "ARG V=value", "COPY <<END /note", "$V", "END"],
      ...["RUN <<END", "echo = $(cat /note)", "END"],
      ...["USER 7", "RUN <<END", "#!/bin/sh", "echo = script > /dev/stdout", "END"],
    ];
    assert.deepEqual(await printed(lines), ["value", "script"]);
  });

  it("takes a wildcard without a match, a symbolic mode, and a variable without its prefix", async () => {
    const lines = [
      ...[from, "ARG V=v1.2", "ENV PLAIN=$\u{7b}V#v}", "COPY .npmrc* ./", "COPY --chmod=+x f /f"],
      "RUN echo = $PLAIN $(stat -c %a /f)",
    ];
    assert.deepEqual(await printed(lines, { files: { f: "" } }), ["1.2 755"]);
  });

  it("keeps the files below the folders of COPY --link, and its layer when they change", async () => {
    for (const word of ["one", "two"]) {
      const lines = [from, `RUN mkdir -p /opt/bin && touch /opt/${word} /opt/bin/old`];
      const { id, output } = await built([...lines, "COPY --link f /opt/bin/"], {
        files: { f: "" },
      });
      const want = `/opt/bin /opt/${word} /opt/bin/f /opt/bin/old`;
      assert.equal(await inImage(id, "echo /opt/* /opt/bin/*"), want);
      assert.equal(output.includes("Using cache"), word === "two");
    }
  });

  it("keeps the symlinks, modes and owners that COPY --link meets", async () => {
    const copies = [
      "f /alias/a",
      "f /alias",
      "tree /",
      "f /tmp/",
      "f /own/",
      "f /real/sub",
      "--chown=7 f /www/",
    ];
    const lines = [
      ...[from, "RUN mkdir -p /real/sub /own && ln -s real /alias && chown 5 /own"],
      ...copies.map((words) => `COPY --link ${words}`),
    ];
    const { id } = await built(lines, { files: { f: "", "tree/alias/b": "" } });
    assert.equal(
      await inImage(
        id,
        "cd /real; echo * sub/* $(readlink /alias) $(stat -c %a:%u /tmp /own /www)",
      ),
      "a b f sub sub/f real 1777:0 755:5 755:0",
    );
  });

  it("adds an archive from a URL, and again only when it has changed", async () => {
    const serve = ["httpd", "-f", "-p", "127.0.0.1:8099", "-h", "/www"];
    await docker(daemon, "run", "-d", "--name=server", "--network=host", "base:1", ...serve);
    const inServer = (script: string) => docker(daemon, "exec", "server", "sh", "-c", script);
    const add = "ADD --unpack=true --chown=7 http://127.0.0.1:8099/a.tar /a";
    const lines = [from, add, "RUN echo = $(cat /a/f) $(stat -c %u /a/f)"];
    try {
      for (const word of ["one", "three"]) {
        await inServer(
          `cd /www && echo ${word} > f && busybox tar -cf a.tar f && touch -d @${word.length} a.tar`,
        );
        assert.deepEqual(await printed(lines), [`${word} 7`]);
        assert.deepEqual(await printed(lines), []);
      }
    } finally {
      await docker(daemon, "rm", "-f", "server");
    }
  });

  it("leaves no trace of mount points, but what a step puts beside them", async () => {
    const pip = "--mount=type=cache,target=/home/app/.cache/pip,uid=1000";
    const { id } = await built([
      ...[from, "RUN mkdir -p /home/app && chown 1000 /home/app", "USER 1000"],
      ...[`RUN ${pip} touch /home/app/.cache/pip/wheel`, "RUN mkdir /home/app/.cache", "USER 0"],
      "RUN --mount=type=tmpfs,target=/beside/gone touch /beside/kept",
    ]);
    const script = "stat -c %n:%u /home/app/.cache /beside/*; ls -A /home/app/.cache";
    assert.equal(await inImage(id, script), "/home/app/.cache:1000\n/beside/kept:0");
  });

  it("repeats no step after a stage has changed in files that are not copied", async () => {
    const ids: string[] = [];
    for (const word of ["one", "two"]) {
      const first = [from, `RUN echo ${word} > /other && echo same > /wanted`];
      const second = [from, "COPY --from=0 /wanted /", "RUN cp /proc/sys/kernel/random/uuid /"];
      ids.push((await built([...first, ...second])).id);
    }
    assert.equal(ids[1], ids[0]);
  });

  it("saves a built image as an archive that gives the same files when it is loaded", async () => {
    const long = "n".repeat(120);
    const { id } = await built([
      ...[from, "RUN mkdir -p /d/old /gone && touch /d/old/f"],
      `RUN rm -r /d /gone && mkdir /d && cd /d && echo text > ${long} && ln ${long} hard && ` +
        `ln -s ${long} größe && mkfifo pipe && chown 3000000:7 hard && chmod 4750 hard`,
    ]);
    const script = "cat /d/hard; stat -c '%N %F %a %u:%g %h %Y' /d/* /gone* 2>&1; true";
    const before = await inImage(id, script);
    assert.match(before, /^text\n.*hard.* 4750 3000000:7 2 .*gone.*No such file/s);
    const file = join(daemon.host.stateDir, "saved.tar");
    await docker(daemon, "save", "-o", file, id);
    await docker(daemon, "image", "rm", id);
    await daemon.api("POST", "/build/prune");
    await docker(daemon, "load", "-i", file);
    assert.equal(await inImage(id, script), before);
  });

  it("confines a step like a container, with less weight", async () => {
    const weight = "/sys/fs/cgroup/cpu.weight /sys/fs/cgroup/cpu/cpu.shares";
    const show = "grep -E '^(CapBnd|Seccomp):' /proc/self/status; ls /proc/self/fd";
    const [shown] = await printed([from, `RUN echo = $(${show}; cat ${weight} 2> /dev/null)`]);
    assert.match(shown ?? "", /^CapBnd: 00000000a80425fb Seccomp: 2 0 1 2 3 (256|\d\d)$/);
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
