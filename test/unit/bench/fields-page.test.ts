import assert from "node:assert/strict";
import { fieldsPage } from "../../../bench/answers/fields-page.ts";

describe("the comparison of two daemons' answers", () => {
  const [a, b] = ["a".repeat(64), "b".repeat(64)];
  const cases: [string, object, object, string[]][] = [
    ["ignores ids and empty fields", { Id: a, User: "" }, { Id: b }, []],
    ["ignores the order of variables", { Env: ["A=1", "B=2"] }, { Env: ["B=2", "A=1"] }, []],
    [
      "finds another order of arguments",
      { Cmd: ["a", "b"] },
      { Cmd: ["b", "a"] },
      ["x.Cmd.0", "x.Cmd.1"],
    ],
    ["finds another image", { Image: `sha256:${a}` }, { Image: `sha256:${b}` }, ["x.Image"]],
    ["finds a missing port", { Ports: { "80/tcp": null } }, { Ports: {} }, ["x.Ports.80/tcp"]],
    ["accepts a field that Skep is known to add", {}, { StopTimeout: 4 }, []],
    [
      "finds another value of that field",
      { StopTimeout: 3 },
      { StopTimeout: 4 },
      ["x.StopTimeout"],
    ],
  ];
  for (const [name, theirs, ours, want] of cases) {
    it(name, () => {
      const { unexplained } = fieldsPage({ x: theirs }, { x: ours });
      assert.deepEqual(
        unexplained.map(({ path }) => path),
        want,
      );
    });
  }
});
