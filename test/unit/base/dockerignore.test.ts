import assert from "node:assert/strict";
import { Dockerignore } from "../../../src/base/file-selection/dockerignore.ts";

describe(".dockerignore", () => {
  for (const { rules, ignored, sent } of [
    { rules: "/dist/\r\n# a", ignored: ["dist", "dist/a"], sent: ["a/dist", "distant", "# a"] },
    { rules: "*.md\n!README.md", ignored: ["a.md"], sent: ["README.md", "docs/a.md", "amd"] },
    { rules: "**/*.py[cod]", ignored: ["a.pyc", "a/b/c.pyo"], sent: ["a.py"] },
    { rules: "./a/**\nt?p\nc++\n\\*", ignored: ["a/b/c", "tmp", "c++", "*"], sent: ["a", "t/p"] },
    { rules: "*\n!src\nsrc/test", ignored: [".git", "src/test/a"], sent: ["src/a"] },
  ]) {
    it(`applies ${JSON.stringify(rules)}`, () => {
      const ignore = new Dockerignore(rules);
      assert.deepEqual(
        [...ignored, ...sent].filter((path) => ignore.ignores(path)),
        ignored,
      );
    });
  }

  it("enters an ignored directory only when an exception may lie in it", () => {
    const ignore = new Dockerignore("*\n!a/b/*.js");
    assert.deepEqual(
      ["a", "a/b", "a/c", "ab"].filter((path) => ignore.mayIncludeBelow(path)),
      ["a", "a/b"],
    );
  });

  it("names a malformed pattern", () => {
    assert.throws(() => new Dockerignore("a["), /"a\[" is not a valid pattern/);
  });
});
