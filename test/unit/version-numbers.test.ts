import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const source = fileURLToPath(new URL("../../../src", import.meta.url));
const mayNameVersions = /^gen\/|^base\/version(-skew)?\.ts$|(^|\/)migrations\//;
const forms = [
  /(?<!\d\.?|\brestic |"cdiVersion".*)0\.[1-9]\d*\.\d+(?!\.?\d)/,
  /\bskepd? v?\d+\.\d+(?![.\d]{3})/i,
  /\b(versions?|before|since|until) 0\.[1-9]\b(?! ?(s\b|%))/i,
  // In a regular expression.
  /(\^|skep\\\.)0\\\.[[1-9]/,
];
const namesVersion = (line: string) => forms.some((form) => form.test(line));

describe("versions of Skep", () => {
  it("are named only where they are defined, and in folders called migrations", () => {
    const wrong = readdirSync(source, { recursive: true, encoding: "utf8" })
      .filter((path) => /\.tsx?$/.test(path) && !mayNameVersions.test(path))
      .flatMap((path) =>
        readFileSync(join(source, path), "utf8")
          .split("\n")
          .filter(namesVersion)
          .map((line) => `${path}: ${line.trim()}`),
      );
    assert.deepEqual(wrong, []);
  });

  it("are told from other numbers", () => {
    const versions = [
      "up to 0.4.0.",
      "28.2.2+skep.0.10.1",
      "Skep 0.3.",
      "since 0.5",
      "/^0\\.[0-4]/",
    ];
    const others = ["10.0.1.0/24", "0.0.0.0", "172.0.2.1", "a share of 0.5", "restic 0.14.0"];
    assert.deepEqual([...versions, ...others].filter(namesVersion), versions);
  });
});
