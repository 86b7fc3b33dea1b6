import assert from "node:assert/strict";
import { chooseForCi, secondsOf } from "../../support/runner/ci-choice.ts";

const names = [
  ...["app/tutorial", "app/moves", "host/stock-debian", "mutation/mutation", "seeds/cluster-sim"],
  ...["integration/consensus-five", "integration/volume-homes"],
  ...Array.from({ length: 160 }, (_, at) => `integration/other${at}`),
];
const paths = names.map((name) => `${name}.test.js`);
const files = paths.map((path) => ({
  path,
  imports: path.includes("moves") ? ["test/support/shop.ts"] : [],
}));
const commits = Array.from({ length: 50 }, (_, at) => `commit${at}`);

describe("the files that CI chooses", () => {
  const everything = ["packaging/debian/postrm", ...names.map((name) => `test/${name}.test.ts`)];
  for (const [title, changed] of Object.entries({ nothing: [], everything })) {
    it(`take a third of the time, and are all in turn, if ${title} has changed`, function () {
      this.timeout(60_000);
      const seen = new Set<string>();
      for (const commit of commits) {
        const { needed, drawn, leftOut } = chooseForCi(files, commit, changed);
        const share = secondsOf([...needed, ...drawn]) / secondsOf(paths);
        assert.ok(share > 0.3 && share <= 1 / 3, String(share));
        assert.ok(needed.includes("app/tutorial.test.js"));
        assert.deepEqual(
          [...needed, ...drawn, ...leftOut].sort((a, b) => (a < b ? -1 : 1)),
          paths.toSorted((a, b) => (a < b ? -1 : 1)),
        );
        for (const path of [...needed, ...drawn]) seen.add(path);
      }
      assert.equal(seen.size, paths.length);
    });
  }

  const concerns = {
    "src/raft/core/step.ts": "integration/consensus-five",
    "src/platform/manager/data/volumes/orders.ts": "integration/volume-homes",
    "test/integration/other7.test.ts": "integration/other7",
    "test/support/shop.ts": "app/moves",
    "packaging/debian/postrm": "host/stock-debian",
  };
  for (const [change, want] of Object.entries(concerns)) {
    it(`include ${want} after a change of ${change}`, () => {
      for (const commit of commits.slice(0, 5))
        assert.ok(chooseForCi(files, commit, [change]).needed.includes(`${want}.test.js`));
    });
  }
});
