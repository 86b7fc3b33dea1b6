import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { brokenReferences, type Repository } from "../../support/manual/page-references.ts";
import { releasedFolder } from "../../support/testdata.ts";

const root = join(releasedFolder, "../..");

describe("the docs, READMEs and decisions", () => {
  it("name only links, anchors, paths, commands and decisions that exist", () => {
    const repository = readRepository();
    assert.ok(repository.pages.size > 100, "the pages were found");
    const broken = [...repository.pages.keys()].flatMap((page) =>
      brokenReferences(page, repository).map((reference) => `${page}: ${reference}`),
    );
    assert.deepEqual(broken, []);
  });

  it("have every page of the manual in the index", () => {
    const index = readFileSync(join(root, "docs/README.md"), "utf8");
    const pages = ["guides", "reference", "internals"].flatMap((folder) =>
      readdirSync(join(root, "docs", folder)).map((name) => `${folder}/${name}`),
    );
    assert.deepEqual(
      pages.filter((page) => page.endsWith(".md") && !index.includes(`](${page})`)),
      [],
    );
  });
});

describe("brokenReferences", () => {
  const paths = "docs docs/a.md docs/decisions/0001-a.md src src/dns src/dns/wire.ts src/ca test"
    .split(" ")
    .concat("test/released", "test/unit/dns/wire.test.ts");
  const cases: { page?: string; text: string; want: string[] }[] = [
    { text: "[a](a.md#the-skepd-log) [b](../src/dns/) [c](https://example.com)", want: [] },
    { text: "[a](b.md) [a](a.md#hidden) [a](#none)", want: ["b.md", "a.md#hidden", "#none"] },
    { text: "`src/dns/wire.ts`, `dns/wire.ts`, `wire.ts`, `dns/*.test.ts`", want: [] },
    { text: "`src/net`, `dns/wire`, `ire.ts`", want: ["src/net", "dns/wire", "ire.ts"] },
    { text: "`/etc/skep/a.md`, `swarm/raft`, `2377/tcp`, `test/released/VERSION`", want: [] },
    { text: "```\nnode dist/src/dns/wire.js dist/src/x.js\n```", want: ["dist/src/x.js"] },
    { text: "`make test`, `make tea`, `npm run tea`", want: ["make tea", "npm run tea"] },
    { text: "decision 0001, Decision\n0002", want: ["decision 0002"] },
    { page: "src/dns/README.md", text: "`wire.ts`, `../ca`", want: [] },
    { page: "src/ca/README.md", text: "`wire.ts`, `x509/`", want: ["wire.ts", "x509/"] },
  ];
  for (const { page = "docs/new.md", text, want } of cases) {
    it(`finds ${want.length} in ${JSON.stringify(text)}`, () => {
      const pages = new Map([
        [page, text],
        ["docs/a.md", "## The `skepd` log\n```\n# hidden\n```"],
      ]);
      const commands = new Set(["make test"]);
      assert.deepEqual(brokenReferences(page, { paths, pages, commands }), want);
    });
  }
});

function readRepository(): Repository {
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  const paths = pathsBelow("");
  const pages = paths.filter((path) => path.endsWith(".md") && !path.includes("/testdata/"));
  const targets = Array.from(read("Makefile").matchAll(/^([\w -]+):/gm), (match) => match[1] ?? "");
  const { scripts }: { scripts: object } = JSON.parse(read("package.json"));
  return {
    paths,
    pages: new Map(pages.map((path) => [path, read(path)])),
    commands: new Set([
      ...targets.flatMap((names) => names.split(" ")).map((name) => `make ${name}`),
      ...Object.keys(scripts).map((name) => `npm run ${name}`),
    ]),
  };
}

// It leaves out what is not the project's own: builds, packages, and the hidden folders of tools.
function pathsBelow(folder: string): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => !/^(node_modules|dist|\..*)$/.test(name))
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      return entry.isDirectory() ? [path, ...pathsBelow(path)] : [path];
    });
}
