import assert from "node:assert/strict";
import {
  consoleEditFindings,
  withUneditedTexts,
} from "../../../src/project/undo-checks/console-edits.ts";

const filesOf = (Text: string, Path = "/ann/compose.yaml") => [
  { Kind: "compose", Path, Text, Owner: "" },
];

describe("a deploy after edits in the console", () => {
  // `edits` are the file as it was deployed from a checkout, and then after each edit.
  const cases = [
    { name: "lacks a changed line", edits: ["a\nb", "a\nc"], own: "a\nb", want: 1 },
    { name: "lacks an added line", edits: ["a", "a\na"], own: "a", want: 1 },
    { name: "has a removed line", edits: ["a\nb", "a"], own: "a\nb", want: 1 },
    { name: "lacks only the first edit", edits: ["a", "a\nb", "a\nb\nc"], own: "a\nc", want: 1 },
    { name: "lacks a line of a new stack", edits: ["", "a\nb"], own: "a", want: 1 },
    { name: "has the edit and more", edits: ["a\nb", "a\nc"], own: "x\n  c # why\r\n", want: 0 },
    { name: "lacks only a comment", edits: ["a", "# why\na"], own: "a", want: 0 },
    { name: "follows an edit that was taken back", edits: ["a", "b", "a"], own: "x", want: 0 },
    { name: "follows no edit", edits: ["a"], own: "b", want: 0 },
  ];
  for (const { name, edits, own, want } of cases)
    it(`${want ? "is" : "is not"} reported if it ${name}`, () => {
      const deployed = edits
        .map((text) => filesOf(text))
        .reduce((opened, files) => withUneditedTexts(files, opened));
      const findings = consoleEditFindings("shop", deployed, filesOf(own, "/bob/compose.yaml"));
      assert.equal(findings.length, want);
    });
});
