import assert from "node:assert/strict";
import { chmodSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { systemClock } from "../../src/base/clock.ts";
import { deployKeyOf } from "../../src/builder/deploys/deploy-builds.ts";
import { contextReads, patternsOf } from "../../src/builder/dockerfile/reads.ts";
import { BuildFiles } from "../../src/builder/files/build-files.ts";
import { contextEntries, openContext } from "../../src/operations/build/context-files.ts";
import { ContextBench } from "../support/builds/context-bench.ts";
import { planDockerfile } from "../support/builds/plan-dockerfile.ts";

const tree = {
  README: "",
  "db/a.sql": "a",
  "db/old.sql": "",
  "db/notes": "",
  "db/ü/[b].sql": "b",
  "pgdata/base": "",
  latest: "-> db/ü",
  "top.sql": "-> /db/notes",
  ".dockerignore": "**/old.*\n.d*",
};

describe("what a build reads", () => {
  const threads = new BuildFiles({ clock: systemClock, insecureRegistries: [] }, 500);
  let bench: ContextBench;
  let project: string;
  let umask: number;

  before(async () => {
    umask = process.umask(0o022);
    bench = await ContextBench.start();
    project = bench.write("project", tree);
  });
  after(async () => {
    process.umask(umask);
    await bench.stop();
  });

  /** The files that reach the node, and the key of a deploy. */
  async function build(line: string, withRest = false) {
    const seen = { names: "", key: "" };
    const plan = await planDockerfile(`FROM scratch\n${line}`);
    const sources = contextReads(plan.stages).get("")?.flatMap(patternsOf) ?? [];
    bench.work = async (inputs, request, { signal }) => {
      const { path } = await inputs.folder("", [], { sources, withRest });
      const entries = readdirSync(path, { recursive: true, withFileTypes: true }).filter(
        (dirent) => !dirent.isDirectory(),
      );
      seen.names = [...new Set(entries.map(({ name }) => name))]
        .sort((a, b) => (a < b ? -1 : 1))
        .join(" ");
      const files = threads.forBuild({ folder: bench.folder, signal });
      seen.key = await deployKeyOf(plan, [], {
        request: { ...request, platform: "amd64" },
        inputs,
        files,
      });
    };
    await bench.build(project);
    return seen;
  }

  for (const [line, names] of [
    ["COPY db/*.sql /", "a.sql"],
    ["COPY d[a-c]/*/*.sql /", "[b].sql"],
    ["COPY latest *.sql /", "[b].sql latest notes top.sql"],
    ["COPY --parents db/**/*.sql /", "[b].sql a.sql"],
    ["COPY --exclude=pgdata --exclude=db --exclude=!db/notes . /", "README latest notes top.sql"],
    ["RUN --mount=src=latest/[b].sql,dst=/b true", "[b].sql latest"],
  ] as const) {
    it(`is all that is sent, and all that the key covers, for ${line}`, async () => {
      const { key } = await build(line, true);
      assert.notEqual(key, "");
      assert.deepEqual(await build(line), { names, key });
    });
  }

  it("has the key that releases have stored, until a file that is read changes", async () => {
    const lines = "COPY db/*.sql latest /\nRUN --mount=src=db,dst=/db true";
    const stored = "BR8oBUg4XSwGXs5DypM6DI23T0i_hSLO";
    assert.equal((await build(lines)).key, stored);
    bench.write("project", { "db/a.sql": "A" });
    assert.notEqual((await build(lines)).key, stored);
  });

  it("does not open a folder that it does not need", async () => {
    const context = await openContext(project);
    const list = (path: string, withRest: boolean) =>
      Array.from(
        contextEntries(context, { sources: [{ path, parents: false, exclude: [] }], withRest }),
        ([name]) => name,
      );
    const uid = process.geteuid?.() ?? 0;
    chmodSync(bench.folder, 0o755);
    chmodSync(join(project, "pgdata"), 0);
    process.seteuid?.(uid || 65_534);
    try {
      assert.deepEqual(list("db/*.sql", false), ["db", "db/a.sql"]);
      assert.ok(list("db/*.sql", true).includes("README"));
      assert.throws(() => list(".", true), /EACCES.*pgdata/);
    } finally {
      process.seteuid?.(uid);
      chmodSync(join(project, "pgdata"), 0o755);
    }
  });

  it("refuses an ignore file above 1 MiB, and ends with any pattern", async () => {
    const open = (rules: string) => openContext(bench.write("rules", { ".dockerignore": rules }));
    await open("#".repeat(2 ** 20));
    await assert.rejects(
      open("#".repeat(2 ** 20 + 1)),
      /\.dockerignore is larger than 1048576 bytes/,
    );
    assert.equal((await open(`${"*a".repeat(40)}*b`)).ignore.ignores("a".repeat(200)), false);
  });
});
