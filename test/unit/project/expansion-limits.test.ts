import assert from "node:assert/strict";
import { parseDotenv } from "../../../src/api/syntax/variables/dotenv.ts";
import { envVariables } from "../../../src/project/load/env-layers.ts";
import { interpolate } from "../../../src/project/load/interpolate.ts";
import { parseFile } from "../../../src/project/load/parse.ts";
import { Problems, problemLine } from "../../../src/project/problems.ts";
import { checkEnvFile } from "../../../src/project/variables/check-env-file.ts";

const MiB = 2 ** 20;
const doubling = (lines: number) =>
  `V0=xx\n${Array.from({ length: lines }, (_, n) => `V${n + 1}=$V${n}$V${n}\n`).join("")}`;
const refusal = /with V20, the variables in this env file expand to more than the limit of 4 MiB/;

for (const isComposeMode of [true, false]) {
  describe(`what expands too far for ${isComposeMode ? "skep deploy" : "skep stack deploy"}`, () => {
    const errorsOfEnv = (text: string) => {
      const problems = new Problems(isComposeMode);
      envVariables([{ file: ".env", text }], () => undefined, problems);
      return problems.errors.map(problemLine);
    };
    const load = (text: string) => {
      const problems = new Problems(isComposeMode);
      for (const tree of parseFile({ file: "f.yml", text }, problems))
        interpolate(tree, () => "x".repeat(MiB), problems);
      problems.check();
    };

    it("is an env file, with one error at the line that passes the limit", () => {
      assert.deepEqual(errorsOfEnv(doubling(20)), []);
      const errors = errorsOfEnv(doubling(60));
      assert.equal(errors.length, 1);
      assert.match(errors[0] ?? "", new RegExp(`^\\.env:22:1: ${refusal.source}`));
    });

    it("is an env file with many references to one long value", () => {
      assert.match(errorsOfEnv(`${doubling(15)}${"A=$V15\n".repeat(99)}`).join(), /with V15, /);
    });

    for (const [name, text] of [
      ["one value", `a: ${"$A".repeat(9999)}`],
      ["many values", `a: [${"$A, ".repeat(33)}]`],
      ["keys that other tools may use", `a: [${"{x-routes: $A}, ".repeat(33)}]`],
    ] as const) {
      it(`is a compose file with variables in ${name}`, () =>
        assert.throws(() => load(text), /f\.yml:1:\d+: with A, .* the limit of 32 MiB[^\n]*$/));
    }

    it("is not a compose file at the limit", () =>
      assert.doesNotThrow(() => load(`a: [${"$A, ".repeat(32)}]`)));

    for (const anchor of ["x".repeat(MiB), `{? ${"x".repeat(MiB)}: 1}`]) {
      it(`is a compose file with many aliases of a long ${anchor[0] === "x" ? "value" : "key"}`, () =>
        assert.throws(
          () => load(`a: &a ${anchor}\nb: [${"*a, ".repeat(40)}]`),
          /more than 32 MiB of text, after resolving aliases/,
        ));
    }
  });
}

describe("an env file that expands too far", () => {
  it("cannot be stored", () =>
    assert.throws(() => checkEnvFile(Buffer.from(doubling(60)), ".env"), refusal));

  it("keeps all its lines for those who edit it", () =>
    assert.equal(parseDotenv(doubling(60), () => undefined).sourceTexts.length, 61));
});

describe("an alias", () => {
  it("means the latest anchor of its name above it", () => {
    const [tree] = parseFile(
      { file: "f.yml", text: "a: [&x 1, *x, &x 2, *x, *y, &y 3]" },
      new Problems(),
    );
    const list = tree?.entries.get("a")?.value;
    const values =
      list?.kind === "list" && list.items.map((it) => it.kind === "scalar" && it.value);
    assert.deepEqual(values, [1, 1, 2, 2, null, 3]);
  });
});
