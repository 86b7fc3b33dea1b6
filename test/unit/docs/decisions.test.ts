import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { releasedFolder } from "../../support/testdata.ts";

const root = join(releasedFolder, "../..");
const read = (...path: string[]): string => readFileSync(join(root, ...path), "utf8");

describe("the decision records", () => {
  const folder = "docs/decisions";
  const records = readdirSync(join(root, folder)).filter((name) => /^(?!README).*\.md$/.test(name));
  const numbers = new Set(records.map((name) => name.slice(0, 4)));

  it("are each in the index once, with their number and title", () => {
    const wanted = records.map((name) => {
      const [heading = ""] = read(folder, name).split("\n");
      const number = name.slice(0, 4);
      return heading.replace(`# ${number}:`, `- [${number}](${name}):`);
    });
    const listed = read(folder, "README.md").match(/^- .*/gm) ?? [];
    assert.deepEqual(listed.sort(), wanted.sort());
  });

  it("share no number", () => {
    assert.equal(numbers.size, records.length);
  });

  // paths.test.ts checks the citations in pages.
  it("exist wherever the code cites one", () => {
    const citations = ["bin", "proto", "scripts", "src"]
      .flatMap((top) =>
        readdirSync(join(root, top), { recursive: true, encoding: "utf8" }).map((path) =>
          join(top, path),
        ),
      )
      .filter((path) => /\.(tsx?|[cm]js|proto)$/.test(path) && !path.startsWith("src/gen/"))
      .flatMap((path) =>
        Array.from(read(path).matchAll(/\bdecisions?[\s/*]+(\d{4})\b/gi), ([, number = ""]) => ({
          path,
          number,
        })),
      );
    assert.ok(citations.length > 0, "the citations were found");
    assert.deepEqual(
      citations.filter(({ number }) => !numbers.has(number)),
      [],
    );
  });
});
