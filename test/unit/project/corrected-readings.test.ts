import { type ParserDifference, Problems } from "../../../src/project/problems.ts";
import type { StackFile } from "../../../src/project/schema/stack-model.ts";
import { noContext } from "../../../src/project/semantics/draft.ts";
import { reportParserDifferences } from "../../../src/project/semantics/parser-differences.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { having, partOf, table } from "../../support/tables.ts";
import { deployed } from "./semantics/read-up.ts";

const location = { file: "f", line: 1, column: 1 };
const data = Buffer.from("new");

table(
  "a value that stack deploy reads differently",
  ([Env, given, key = {}]: [string[], Partial<ParserDifference>?, StackFile?]) => {
    const problems = new Problems(true);
    problems.parserDifferences.push({
      location,
      name: "A",
      value: "new",
      stackValue: "old",
      caveat: "it is cut",
      ...given,
    });
    reportParserDifferences(
      partOf({
        services: [{ fields: { environment: { UNSET: null } } }],
        secrets: { key },
        configs: {},
      }),
      { ...noContext, stack: "s", ...deployed({ Env }) },
      problems,
    );
    return (["errors", "warnings"] as const).filter((kind) => problems[kind].length > 0);
  },
  {
    "must not replace the one that runs": [[["A=old"]], ["errors"]],
    "is settled once it runs": [[["A=new", "B=old"]], []],
    "is settled as a part of another text": [[["URL=/new"]], []],
    "is unclear if both readings are such parts": [[["URL=/new/old"]], ["warnings"]],
    "is unclear if its service has a third value": [[["A=third"], { service: "a" }], ["warnings"]],
    "cannot be checked in a secret": [[["A=new"], { caveat: undefined }, { data }], ["warnings"]],
    "does not concern a secret from a file": [[["A=new"], {}, { data, file: "/p/key" }], []],
  },
);

table(
  "the default of a variable",
  (word: string) => {
    const text = `services: {a: {image: x, user: '\${A:-${word}}'}}`;
    return readStack(
      [{ file: "f", text }],
      "/p",
      () => undefined,
      { readBytes: () => undefined },
      "up",
    ).problems;
  },
  {
    "needs no correction if it is plain": ["ann", having({ parserDifferences: [], warnings: [] })],
    "is in doubt if it loses a dollar sign": [
      "pa$word",
      having({
        parserDifferences: [{ value: "pa", stackValue: "pa$word", caveat: /is not kept/ }],
      }),
    ],
    "keeps the reading of stack deploy if Compose refuses it": [
      "a${!",
      having({
        parserDifferences: [],
        errors: [],
        warnings: [{ message: /Compose refuses a default/ }],
      }),
    ],
  },
);
