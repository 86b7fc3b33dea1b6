import assert from "node:assert/strict";
import { Glob, PathFilter } from "../../../src/base/file-selection/glob.ts";
import { changeMode } from "../../../src/builder/files/change-mode.ts";
import { findRevision } from "../../../src/builder/files/git-repository.ts";
import { lookupOwner } from "../../../src/builder/files/owners.ts";

describe("the patterns of COPY", () => {
  const rows: readonly (readonly [pattern: string, matches: string, others: string])[] = [
    ["*.js", "a.js .js", "d/a.js a.json"],
    ["a?c", "abc a😀c", "ac a/c"],
    ["[a-cx]", "b x", "d - ab"],
    ["[^a]", "b", "a"],
    ["[!a]", "! a", "b"],
    ["\\*[\\]]", "*]", "a]"],
    ["**/a", "a d/a d/e/a", "ba d/ba"],
    ["d/**/**/a", "d/a d/e/a", "da d/ba"],
    ["d/**", "d/a d/e/a", "d"],
    [`${"*a".repeat(40)}b`, `${"a".repeat(200)}b`, "a".repeat(200)],
  ];
  for (const [pattern, matches, others] of rows) {
    it(pattern.slice(0, 20), () => {
      const paths = `${matches} ${others}`.split(" ");
      assert.deepEqual(
        paths.filter((path) => new Glob(pattern).matches(path)),
        matches.split(" "),
      );
    });
  }

  it("enters only the folders that could hold something", () => {
    const entered = (filter: PathFilter) =>
      ["a", "a/b", "a/b/d", "e"].filter((path) => filter.mayKeepBelow(path));
    assert.deepEqual(entered(new PathFilter([], "a/*/c")), ["a", "a/b"]);
    assert.deepEqual(entered(new PathFilter(["*", "!e/x"])), ["e"]);
  });
});

describe("--chmod", () => {
  const rows: readonly (readonly [chmod: string, before: number, want: number])[] = [
    ["", 0o104755, 0o4755],
    ["0440", 0o755, 0o440],
    ["+x", 0o644, 0o755],
    ["+w", 0o444, 0o666],
    ["a+X", 0o644, 0o644],
    ["a+X", 0o744, 0o755],
    ["g=u", 0o640, 0o660],
    ["go=", 0o2755, 0o700],
    ["u+s,+t", 0o755, 0o5755],
    ["u-w+x,o-r", 0o644, 0o540],
  ];
  for (const [chmod, before, want] of rows) {
    it(`"${chmod}" on ${before.toString(8)}`, () =>
      assert.equal(changeMode(chmod, before, false), want));
  }
});

describe("--chown", () => {
  const read = (path: string) =>
    path === "/etc/passwd" ? "anna:x:9:9\nann:x:5:6::/:\n" : "staff:x:7:ann\r\n";
  const rows = {
    ann: "5:6",
    "5": "5:5",
    "ann:staff": "5:7",
    "1:staff": "1:7",
    ":7": "0:7",
    "bob:2": "0:2",
  };
  for (const [text, want] of Object.entries(rows)) {
    it(text, () => {
      const { owner } = lookupOwner(text, read);
      assert.equal(`${owner.uid}:${owner.gid}`, want);
    });
  }
  it("refuses the id that means no change", () =>
    assert.throws(() => lookupOwner("4294967295", read), /has an id above/));
});

describe("the refs of a repository", () => {
  const listing =
    "ref: refs/heads/v\tHEAD\na\tHEAD\na\trefs/heads/v\nb\trefs/tags/v\nc\trefs/tags/v^{}\n";
  const rows = {
    HEAD: { ref: "refs/heads/v", commit: "a", object: "a" },
    v: { ref: "refs/heads/v", commit: "a", object: "a" },
    "tags/v": { ref: "refs/tags/v", commit: "c", object: "b" },
    w: undefined,
  };
  for (const [ref, want] of Object.entries(rows))
    it(ref, () => assert.deepEqual(findRevision(listing, ref), want));
});
