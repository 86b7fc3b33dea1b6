import { noContext } from "../../../src/project/meaning/draft.ts";
import { reportCorrections } from "../../../src/project/meaning/older-versions/changed-values.ts";
import { type Correction, Problems } from "../../../src/project/problems.ts";
import { table } from "../../support/tables.ts";
import { deployed, readUp } from "./meaning/read-up.ts";

function report([given, running, keys = ""]: [Partial<Correction>, string[], string?]) {
  const problems = new Problems(true);
  problems.corrections.push({
    location: { file: "f", line: 1, column: 1 },
    name: "A",
    value: "pw",
    former: "pw$x",
    doubt: "it is cut",
    ...given,
  });
  reportCorrections(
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
    [{ service: "a", former: undefined }, ["B=1"]],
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
