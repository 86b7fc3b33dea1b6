import type { ChangeVariablesRequest } from "../../../../../src/gen/skep/ChangeVariablesRequest.ts";
import type { ReleaseInputsInput } from "../../../../../src/gen/skep/ReleaseInputs.ts";
import type { ReleaseOriginInput } from "../../../../../src/gen/skep/ReleaseOrigin.ts";
import {
  withInputsOf,
  withPreviousInputs,
} from "../../../../../src/platform/variables/manager/release-inputs.ts";
import { admitChange, writeChange } from "../../../../../src/platform/variables/manager/stored.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import {
  accepted,
  having,
  type Parts,
  partOf,
  refused,
  table,
} from "../../../../support/tables.ts";
import { aRelease, aRequest } from "../../deploys/manager/releases/shop-releases.ts";

type Change = Parts<ChangeVariablesRequest>;
const requestWith = (given: Change) =>
  partOf<ChangeVariablesRequest>({ stack: "shop", user: "bob", values: {}, removed: [], ...given });
const noImports = { files: [], marks: {} };
const imports = { files: [{ path: ".env", values: {} }], marks: {} };

table(
  "the stored variables after a change",
  (given: Change) => {
    const tx = stateWith({
      variables: [{ id: "shop", variables: [{ name: "B", value: "1", user: "ann" }] }],
    });
    writeChange(tx, requestWith(given), 0);
    return tx
      .get("variables", "shop")
      ?.variables.map(({ name, value, user }) => `${name}=${value} ${user}`);
  },
  {
    "name the author of a new value": [{ values: { B: "2" } }, ["B=2 bob"]],
    "keep the author of the same value": [{ values: { B: "1" } }, ["B=1 ann"]],
    "are sorted": [{ values: { C: "1", A: "1" } }, ["A=1 bob", "B=1 ann", "C=1 bob"]],
    "lose their record with the last one": [{ removed: ["B"] }, undefined],
  },
);

table(
  "a change while a thousand stacks have variables",
  (given: Change) =>
    admitChange(
      stateWith({ variables: Array.from({ length: 1_000 }, (_, n) => ({ id: `stack${n}` })) }),
      requestWith(given),
    ),
  {
    "gives no further stack a value": [{ values: { A: "1" } }, refused(/which is the limit/)],
    "gives it no file": [{ imports }, refused(/which is the limit/)],
    "may store nothing": [{ imports: noImports }, accepted],
    "may concern one of them": [{ stack: "stack1", values: { A: "1" } }, accepted],
  },
);

const files = [{ kind: "compose" }, { kind: "env" }];
const present = aRelease(1, { origin: { inputs: { files, changed: ["A"] } } });

table(
  "the inputs of a new release",
  (origin: ReleaseOriginInput) => withPreviousInputs(aRequest({ origin }).origin, present)?.inputs,
  {
    "are those that the client sends": [{ inputs: {} }, having({ files: [] })],
    "are otherwise the former ones without compose files": [
      {},
      having({ files: [{ kind: "env" }], changed: [] }),
    ],
  },
);

table(
  "the present release after a deploy that changes no service",
  (inputs: ReleaseInputsInput) => {
    const next = withInputsOf(present, aRequest({ origin: { inputs } }));
    return next === present ? "untouched" : next.origin?.inputs;
  },
  {
    "is untouched by the same inputs": [{ files }, "untouched"],
    "gets other inputs, and keeps what it has changed": [
      { folder: "/srv" },
      having({ folder: "/srv", changed: ["A"] }),
    ],
  },
);
