import { type ParserDifference, Problems } from "../../../src/project/problems.ts";
import { noContext } from "../../../src/project/semantics/draft.ts";
import { reportParserDifferences } from "../../../src/project/semantics/parser-differences.ts";
import { table } from "../../support/tables.ts";
import { deployed, readUp } from "./semantics/read-up.ts";

function report([given, running, keys = ""]: [Partial<ParserDifference>, string[], string?]) {
  const problems = new Problems(true);
  problems.parserDifferences.push({
    location: { file: "f", line: 1, column: 1 },
    name: "A",
    value: "pw",
    stackValue: "pw$x",
    caveat: "it is cut",
    ...given,
  });
  reportParserDifferences(
    readUp([keys]).model,
    { ...noContext, stack: "s", ...(running.length > 0 && deployed({ Env: running })) },
    problems,
  );
  return [...problems.errors.map(() => "error"), ...problems.warnings.map(() => "warning")].join();
}

table("a password that Compose cuts at a dollar sign", report, {
  "is an error if its service has all of it": [[{ service: "a" }, ["A=pw$x"]], "error"],
  "is accepted if its service has the cut one": [
    [{ service: "a" }, ["A=pw"], "build: {args: [A=pw]}"],
    "",
  ],
  "is accepted for a new service": [[{ service: "b" }, ["A=pw$x"]], ""],
  "is a warning if the service had none": [
    [{ service: "a", stackValue: undefined }, ["B=1"]],
    "warning",
  ],
  "is an error within a running URL": [[{}, ["URL=u:pw$x@db"]], "error"],
  "is accepted if the URL has the cut one": [
    [{}, ["URL=u:pw@db"], "environment: ['URL=u:pw@db']"],
    "",
  ],
  "is a warning if it also goes into a changed variable": [
    [{}, ["URL=u:pw@db"], "environment: [B=pw]"],
    "warning",
  ],
  "is a warning if no spec shows it": [[{}, ["B=1"]], "warning"],
  "is an error in a build, which no spec shows": [[{}, ["B=1"], "build: {args: [A=pw]}"], "error"],
  "is accepted for a new stack": [[{}, []], ""],
});

table("a corrected value that contains the former one", report, {
  "is accepted once it runs": [[{ value: "pw$xy" }, ["URL=u:pw$xy@db"]], ""],
});
