import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { tryCommand } from "../../../src/base/command.ts";
import { problemLine } from "../../../src/project/problems.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { composePackages, withoutBuildx } from "../../support/builds/buildx-docker.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { blocksOf } from "../../support/manual/page-transcript.ts";
import { condaProgram } from "../../support/programs/conda-program.ts";

const files = ["docs/guides", "docs/reference", "examples"].flatMap((folder) =>
  readdirSync(join(projectRoot, folder), { recursive: true, encoding: "utf8" }).map((name) =>
    join(folder, name),
  ),
);
/** The files that others are laid over. */
const bases: Readonly<Record<string, readonly string[]>> = {
  "examples/shop/compose.preview.yaml": ["examples/shop/compose.yaml"],
};
const variables: Readonly<Record<string, string>> = {
  COMPOSE_PROJECT_NAME: "shop",
  DOMAIN: "shop.example.com",
};

describe("the compose files of the manual and the examples", function () {
  this.timeout(600_000);
  let [program, home] = ["", ""];

  before(async function () {
    home = mkdtempSync(join(tmpdir(), "skep-manual-"));
    writeFileSync(join(home, "staff.txt"), "ann:password\n");
    program = (await condaProgram(composePackages[5], "docker-compose")) ?? "";
    if (program !== "") return;
    process.stdout.write(`${withoutBuildx}\n`);
    this.skip();
  });

  after(() => rmSync(home, { recursive: true, force: true }));

  for (const page of ["README.md", ...files.filter((file) => file.endsWith(".md"))]) {
    const blocks = blocksOf(readFileSync(join(projectRoot, page), "utf8"), "yaml");
    for (const [index, block] of blocks.entries()) {
      if (block.startsWith("scrape_configs:")) continue; // This is a file of Prometheus.
      it(`are accepted by Compose and Skep: example ${index + 1} of ${page}`, async () => {
        assert.deepEqual(await refusalsOfBlock(block), []);
      });
    }
  }

  for (const file of files.filter((name) => /compose[\w.]*\.ya?ml$/.test(name))) {
    it(`are accepted by Compose and Skep: ${file}`, async () => {
      const paths = [...(bases[file] ?? []), file].map((name) => join(projectRoot, name));
      assert.deepEqual(await refusalsOf(dirname(join(projectRoot, file)), paths), []);
    });
  }

  it("would be refused with a key or value that only one of them takes", async () => {
    const refusals = async (line: string) =>
      String(await refusalsOfBlock(`services: { web: { image: web, ${line} } }`));
    assert.match(await refusals('routes: ["a.test:80"]'), /^Compose: .*routes/);
    assert.match(await refusals('x-routes: ["a.test:80,stiky"]'), /^Skep: .*stiky/);
  });

  function refusalsOfBlock(block: string): Promise<string[]> {
    const path = join(home, "compose.yaml");
    writeFileSync(path, wholeFile(block));
    return refusalsOf(home, [path]);
  }

  async function refusalsOf(folder: string, paths: readonly string[]): Promise<string[]> {
    const env = { ...variables, HOME: home, DOCKER_HOST: `unix://${home}/no.sock` };
    const args = [...paths.map((path) => `--file=${path}`), "config", "--quiet"];
    const { exitCode, stderr } = await tryCommand(program, args, {
      cwd: folder,
      env,
      timeoutMs: 120_000,
    });
    const sources = paths.map((file) => ({ file, text: readFileSync(file, "utf8") }));
    const access = { envFiles: [], readBytes: (path: string) => readFileSync(path) };
    const { problems } = readStack(sources, folder, (name) => variables[name], access, "up");
    problems.refuseDropped();
    const ours = problems.errors.map((problem) => `Skep: ${problemLine(problem)}`);
    return exitCode === 0 ? ours : [`Compose: ${stderr}`, ...ours];
  }
});

/** A page may show only top-level keys, or the indented keys of one service. */
function wholeFile(block: string): string {
  return /^services:/m.test(block) ? block : `services:\n  web:\n    image: web\n${block}`;
}
