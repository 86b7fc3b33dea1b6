import assert from "node:assert/strict";
import type { Entry } from "../../../src/api/syntax/project-files/archive.ts";
import type { CheckoutJson } from "../../../src/api/wire/release.ts";
import { must } from "../../../src/base/assert.ts";
import type { Checkout } from "../../../src/project/checkout/checkout.ts";
import { mergeEntries } from "../../../src/project/checkout/merge-entries.ts";
import { pathLabels } from "../../../src/project/folders/path-labels.ts";
import { draftSpecs } from "../../../src/project/plan/check-project.ts";
import { movedTagLines, withPullPeriods } from "../../../src/project/plan/moved-tags.ts";
import { imageChoices, withDigest } from "../../../src/project/plan/resolve-images.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { table } from "../../support/tables.ts";

const placeAt = (FolderInRepository: string, facts: Partial<CheckoutJson> = {}) => ({
  Folder: `/other/${FolderInRepository}`,
  RepositoryMarks: ["root:1"],
  FolderInRepository,
  Checkout: {
    Name: "ann",
    CommitTime: 10,
    Ancestors: [],
    PathLabels: {},
    Senders: {},
    PulledAt: {},
    ...facts,
  },
});

describe("the files of a checkout and of the cluster", () => {
  const isIgnored = (path: string) => /key|dist|pyc/.test(path);
  const bob: Checkout = {
    ...{
      name: "bob",
      folder: "/p",
      repoRoot: "/p",
      hasGit: true,
      umasks: [0o022, 0o002],
      isIgnored,
    },
    wouldIgnore: (paths) => new Set(paths.filter(isIgnored)),
    isDropped: (path) => path.endsWith("old.key"),
    hasDeleted: (path) => path.includes("gone"),
  };
  // Each is PATH:CONTENT:MODE, and a folder has only its path.
  const entriesOf = (text: string) =>
    ["", ...text.split(" ")].map((word): Entry => {
      const [path = "", content = "", mode = content ? "644" : "755"] = word.split(":");
      return {
        path,
        content,
        type: content ? "file" : "folder",
        size: 0,
        mode: Number.parseInt(mode, 8),
      };
    });
  table(
    "the sender of a file",
    ([stored, local]: [string, string]) =>
      mergeEntries(bob, "/p/c", entriesOf(local), entriesOf(stored), "ann").entries[1]?.sender,
    {
      "stays for the same key": [["key:1", "key:1"], "ann"],
      "changes with the key": [["key:1", "key:2"], "bob"],
      "stays with the mode that it has set": [["a:1:600", "a:2"], "ann"],
      "is not recorded for a plain file": [["a:1", "a:2"], undefined],
    },
  );

  for (const [name, stored, sender, local, want] of [
    ["a lacked key", "a:1 d d/key:1", "ann", "a:1", "same"],
    ["a lacked key beside a change", "a:1 d d/key:1:600", "bob", "a:2", "a:644 d:755 d/key:600"],
    ["a deleted file", "a:1 b:1", "ann", "a:1", "a:644"],
    ["a key that its sender has deleted", "a:1 gone.key:1", "bob", "a:1", "a:644"],
    ["a deleted copy of another's key", "a:1 gone.key:1", "ann", "a:1", "same"],
    ["litter that its sender has deleted", "a:1 gone.pyc:1", "bob", "a:1", "a:644"],
    ["a dropped key", "a:1 old.key:1", "ann", "a:1", "a:644"],
    ["a file in place of the key's folder", "d d/key:1", "ann", "d:1", "d:644"],
    ["another umask", "a:1", "ann", "a:1:664", "same"],
    ["the own umask in an archive of 0.4.0", "a:1:664", "/p", "a:1:664", "same"],
    ["the chmod of another", "a:1:600", "ann", "a:2", "a:600"],
    ["a chmod that is taken back", "a:1:600", "bob", "a:1", "a:644"],
    ["a file that becomes executable", "a:1", "ann", "a:1:775", "a:755"],
    ["the own key", "key:1", "bob", "key:2", "key:644"],
    ["a new bundle", "dist dist/a:1", "ann", "dist dist/b:1", "dist:755 dist/b:644"],
    ["litter", "a:1", "ann", "a:1 a.pyc:1", "same"],
  ] as const) {
    it(name, () => {
      const { isUnchanged, entries } = mergeEntries(
        bob,
        "/p/c",
        entriesOf(local),
        entriesOf(stored),
        sender,
      );
      const words = entries.slice(1).map(({ path, mode }) => `${path}:${mode.toString(8)}`);
      assert.equal(isUnchanged ? "same" : words.join(" "), want);
    });
  }
});

describe("the labels of paths, with the compose file in deploy/", () => {
  const moved = placeAt("deploy/", { PathLabels: { "../data": "./data", "~/m": "/x/ann/m" } });
  for (const [name, last, known, want] of [
    ["a folder that stays", placeAt(""), ["./data"], { "/p/data": "./data" }],
    ["one that moves along", placeAt(""), ["./data"], { "/p/deploy/data": "./data" }],
    ["a move after stack rm", undefined, ["./data"], { "/p/data": "./data" }],
    [
      "a new folder with the old name",
      moved,
      ["./data"],
      { "/p/data": "./data", "/p/deploy/data": "./data/." },
    ],
    ["a move under 0.4.0", placeAt("deploy/"), ["../data", "./data"], { "/p/data": "../data" }],
    ["another folder, without a move", placeAt("deploy/"), ["./data"], { "/p/data": "../data" }],
    ["another home", moved, ["/x/ann/m"], { "/bob/m": "/x/ann/m" }],
    [
      "another home without a record",
      undefined,
      ["/srv/m", "/home/ann/m"],
      { "/bob/m": "/home/ann/m" },
    ],
  ] as const) {
    it(name, () => {
      const inProject = Object.keys(want).filter((path) => path.startsWith("/p"));
      const inHome = new Map([["/bob/m", "~/m"]]);
      const paths = {
        folder: "/p/deploy",
        inProject,
        inHome,
        withTilde: [],
        writable: [],
        choices: new Map(),
      };
      const { labelOf, pathOf } = pathLabels(paths, known, { last, here: placeAt("deploy/") });
      for (const [path, label] of Object.entries(want))
        assert.deepEqual([labelOf(path), pathOf(label)], [label, path]);
    });
  }
});

describe("tags that move", () => {
  const modelOf = (policy: string) => {
    const text = `services: {db: {image: "db:latest", pull_policy: ${policy}}}`;
    return readStack(
      [{ file: "f", text }],
      "/p",
      () => undefined,
      { readBytes: () => undefined },
      "up",
    ).model;
  };
  const specOf = () => must(draftSpecs("s", modelOf("always"))[0], "the spec");

  for (const [policy, want] of Object.entries({
    always: "always",
    missing: "changed",
    daily: "always",
    weekly: "changed",
    every_1d25h: "changed",
  })) {
    it(`are resolved by "${want}" after two days with the policy ${policy}`, () => {
      const Place = placeAt("", { PulledAt: { db: "2026-01-01T00:00:00Z" } });
      const now = { nowMs: Date.parse("2026-01-03T00:00:00Z"), resolvesTags: true };
      const { model } = withPullPeriods("s", modelOf(policy), [{ State: "deployed", Place }], now);
      assert.equal(imageChoices("s", model, "always")(specOf()), want);
    });
  }

  it("get a line of their own", () => {
    const present = { Spec: withDigest(specOf(), "sha256:1", []) };
    const linesFor = (digest: string) =>
      movedTagLines([{ name: "s_db", present, spec: withDigest(specOf(), digest, []) }], new Map());
    assert.deepEqual(linesFor("sha256:1"), []);
    assert.match(linesFor("sha256:2").join(), /s_db is upgraded.*db:latest.*pull_policy: missing/);
  });
});
