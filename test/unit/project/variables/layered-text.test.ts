import assert from "node:assert/strict";
import * as fc from "fast-check";
import { envText, valuesIn } from "../../../../src/project/variables/env-texts.ts";
import { layeredText } from "../../../../src/project/variables/layered-text.ts";
import { table } from "../../../support/tables.ts";

table("a text on top of an env file", (top: string) => layeredText("A=1\nB=2\n", top), {
  "follows the variables that it uses": ["C=$B", "B=2\nC=$B\nA=1\n"],
  "gets no empty line": ["A=3\n", "A=3\nB=2\n"],
});

table("a text on top of a file with references", (top: string) => layeredText("A=1\nB=$A\n", top), {
  "sets a variable before the file's line uses it": ["A=2\nC=$B", "A=2\nB=$A\nC=$B\n"],
  "does not see the line that it replaces": ["A=$A:x\n", "A=$A:x\nB=$A\n"],
});

table(
  "the values of two merged env files",
  ([base, top]: [string, string]) => Object.fromEntries(valuesIn(layeredText(base, top))),
  {
    "include a variable that the top file sets after it is needed": [
      ["P=x\nDIR=d-$P\n", "BACKUP=$DIR/b\nP=y\n"],
      { P: "y", DIR: "d-y", BACKUP: "d-y/b" },
    ],
    "follow every assignment of a variable in the base": [
      ["X=1\nA=0\nB=$X\nB=$B-y\nD=$A\n", "A=2\nC=$B\nE=$X$D\n"],
      { X: "1", A: "2", B: "1-y", C: "1-y", D: "2", E: "12" },
    ],
    "give a line between two assignments the first value": [
      ["A=0\nB=$A\n", "C=$B\nA=1\nD=$A\nA=2\n"],
      { A: "2", B: "2", C: "2", D: "1" },
    ],
    "use the default for a variable that the same file sets later": [
      ["B=$A\n", `C=$B\nD=\${A:-default}\nA=1\n`],
      { A: "1", B: "1", C: "1", D: "default" },
    ],
    "start with the base's line in a cycle": [
      [`B=\${A:-default}\n`, "C=$B\nA=$B\n"],
      { A: "default", B: "default", C: "default" },
    ],
    "resolve references beside a cycle": [
      [`B=\${A:-x}\nDIR=d-$P\n`, "A=$B\nBACKUP=$DIR/b\nP=y\n"],
      { A: "x", B: "x", P: "y", DIR: "d-y", BACKUP: "d-y/b" },
    ],
  },
);

describe("merging two env files", () => {
  // Variable number N refers only to lower numbers, so the definitions have no cycle.
  const variable = fc.record({
    files: fc.constantFrom("base", "top", "base and top"),
    references: fc.array(fc.nat(), { maxLength: 2 }),
    position: fc.nat(),
  });

  it("resolves every reference, whatever the order of the top file", async () => {
    await fc.assert(
      fc.property(fc.array(variable, { maxLength: 8 }), (drawn) => {
        const variables = drawn.map((entry, index) => ({
          ...entry,
          name: `V${index}`,
          references: index === 0 ? [] : entry.references.map((number) => `V${number % index}`),
        }));
        const expected = new Map<string, string>();
        for (const { name, files, references } of variables) {
          const winner = files.includes("top") ? "top" : "base";
          expected.set(name, [winner, ...references.map((used) => expected.get(used))].join("-"));
        }
        const textOf = (file: string, entries: typeof variables) =>
          entries
            .filter(({ files }) => files.includes(file))
            .map(({ name, references }) => `${name}=${[file, ...references].join("-$")}\n`)
            .join("");
        // The top file may have any order in which its references to its own variables resolve.
        const topOrder = variables.toSorted((a, b) => a.position - b.position);
        const inTop = topOrder.filter(({ files }) => files.includes("top"));
        const hasForwardReference = inTop.some(({ references }, index) =>
          inTop.slice(index).some(({ name }) => references.includes(name)),
        );
        const top = textOf("top", hasForwardReference ? variables : topOrder);
        assert.deepEqual(valuesIn(layeredText(textOf("base", variables), top)), expected);
      }),
      { numRuns: 1000 },
    );
  });

  it("reads the top file as if the base's values preceded it, also with cycles and forward references", async () => {
    const name = fc.constantFrom(..."ABCDEF");
    const line = fc
      .tuple(name, fc.nat(9), fc.array(name, { maxLength: 2 }))
      .map(([key, digit, used]) => `${key}=${digit}${used.map((other) => `\${${other}:-x}`)}\n`);
    const file = fc.array(line, { maxLength: 5 }).map((lines) => lines.join(""));
    await fc.assert(
      fc.property(file, file, (base, top) => {
        const merged = valuesIn(layeredText(base, top));
        const fromBase = [...merged].filter(([key]) => !valuesIn(top).has(key));
        assert.deepEqual(merged, valuesIn(envText(fromBase) + top));
      }),
      { numRuns: 1000 },
    );
  });

  it("sorts a chain of 20,000 references", () => {
    const chain = Array.from({ length: 20_000 }, (_, index) => `V${index + 1}=$V${index}\n`);
    const merged = layeredText(chain.join(""), "LAST=$V20000\nV0=x\n");
    assert.equal(valuesIn(merged).get("LAST"), "x");
  });
});
