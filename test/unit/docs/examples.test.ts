import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { missingLines, transcriptsOf } from "../../support/manual/page-transcript.ts";
import { releasedFolder } from "../../support/testdata.ts";

const read = (path: string): string => readFileSync(join(releasedFolder, "../..", path), "utf8");

describe("the shop's compose file", () => {
  it("has at most 45 lines", () => {
    assert.ok(read("examples/shop/compose.yaml").trimEnd().split("\n").length <= 45);
  });
});

describe("transcriptsOf", () => {
  it("finds the commands of console blocks, with their machines and output", () => {
    const block = (kind: string, text: string) => `\`\`\`${kind}\n${text}\n\`\`\`\n`;
    const typed = block("console", "east$ a \\\n  --b\n$ c\ncosts 5$ a day\n\nmore");
    const page = `# T\n## One\n${block("sh", "$ no")}## Two\n${typed}${block("text", "told")}`;
    const commands = [
      { machine: "east", command: "a \\\n  --b", output: [] },
      { machine: "", command: "c", output: ["costs 5$ a day", "more"] },
    ];
    assert.deepEqual([...transcriptsOf(page)], [["Two", { commands, texts: [["told"]] }]]);
  });
});

describe("missingLines", () => {
  const cases = [
    { shown: "a   b", output: "x\n  a b\n", isMissing: false },
    { shown: "a b", output: "a b c", isMissing: true },
    { shown: "… b …", output: "a b c", isMissing: false },
    { shown: "a…c", output: "a\nc", isMissing: true },
    { shown: '[{"id": …}]', output: '[{"id": 7}]', isMissing: false },
    { shown: "a.c", output: "abc", isMissing: true },
  ];
  for (const { shown, output, isMissing } of cases) {
    it(`${isMissing ? "misses" : "finds"} ${shown} in ${JSON.stringify(output)}`, () => {
      assert.deepEqual(missingLines([shown], output), isMissing ? [shown] : []);
    });
  }
});
