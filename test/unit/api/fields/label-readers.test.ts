import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";

/** The texts of files, by their paths. */
type Sources = ReadonlyMap<string, string>;

const spelling = /(?:(\w+): )?"((?:io\.)?skep\.[a-z.-]+)"/g;
const key = String.raw`\[([\w.]+|"[^"]+")(?:\[\w+\])?\]`;
const lookUp = new RegExp(String.raw`(?=\[)(?<!delete [\w.?]+)(?<=[\w.)])${key}(?! = )`, "g");
const unpacking = new RegExp(String.raw`${key}: [a-z](?=[^{};]*\} =)`, "g");

describe("each label of Skep", () => {
  let sources: Sources;
  let spelled: string[];

  before(() => {
    const src = new URL("../../../../../src/", import.meta.url);
    const paths = readdirSync(src, { recursive: true, encoding: "utf8" }).filter(
      (path) => /\.tsx?$/.test(path) && !/^(gen\/|api\/fields\/labels)/.test(path),
    );
    sources = new Map(paths.map((path) => [path, readFileSync(new URL(path, src), "utf8")]));
    spelled = [...sources.values()].flatMap((text) =>
      Array.from(text.matchAll(spelling), ([, , label = ""]) => label),
    );
  });

  it("is spelled once", () => {
    assert.deepEqual(
      spelled.filter((label, at) => spelled.indexOf(label) !== at),
      [],
    );
  });

  it("is read in one file", () => {
    const readers = readersOf(sources);
    const wrong = spelled
      .filter((label) => readers.get(label)?.size !== 1)
      .map((label) => `${label}: ${[...(readers.get(label) ?? ["no reader"])].join(", ")}`);
    assert.deepEqual(wrong, []);
  });

  it("would be seen by this test in any other", () => {
    const files = {
      names: 'export const all = { a: "skep.a" };',
      member: "labels?.[all.a]",
      any: "labels[all[key]]",
      alias: "const label = all.a; labels[label]",
      unpacked: "const { [all.a]: value } = labels;",
      writer: "delete x[all.a]; x[all.a] = y; x = { [all.a]: y }; const { [all.a]: _ } = x;",
    };
    assert.deepEqual(
      readersOf(new Map(Object.entries(files))).get("skep.a"),
      new Set(["member", "any", "alias", "unpacked"]),
    );
  });
});

/** For each label, the files that look its value up. */
function readersOf(sources: Sources): Map<string, Set<string>> {
  const exported = new Map(
    [...sources.values()]
      .flatMap((text) => constantsOf(text, "export const", new Map()))
      .filter(([, labels]) => labels.length > 0),
  );
  const readers = new Map<string, Set<string>>();
  for (const [path, text] of sources) {
    const own = new Map(constantsOf(text, "const", exported));
    for (const [, name = ""] of [...text.matchAll(lookUp), ...text.matchAll(unpacking)]) {
      for (const label of own.get(name) ?? exported.get(name) ?? [name.replaceAll('"', "")])
        readers.set(label, (readers.get(label) ?? new Set<string>()).add(path));
    }
  }
  return readers;
}

/** The labels for which the constants of a file, and their members, stand. */
function constantsOf(text: string, keyword: string, known: ReadonlyMap<string, string[]>) {
  const found: [name: string, labels: string[]][] = [];
  const constant = new RegExp(String.raw`^${keyword} (\w+) = ([^;]+);`, "gm");
  for (const [, name = "", value = ""] of text.matchAll(constant)) {
    const members = [...value.matchAll(spelling)];
    found.push([name, known.get(value) ?? members.map(([, , label = ""]) => label)]);
    for (const [, member, label = ""] of members) found.push([`${name}.${member}`, [label]]);
  }
  return found;
}
