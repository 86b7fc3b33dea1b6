import assert from "node:assert/strict";
import { absentNodeWarnings } from "../../../src/manager/control/absent-node-warnings.ts";
import { aNode, aService, aServiceSpec } from "../../support/fakes/builders.ts";

describe("a change of a service while a node is down", () => {
  for (const [hostAnswers, publishMode, want] of [
    [true, "INGRESS", 1],
    [true, "HOST", 0],
    [false, "INGRESS", 0],
  ] as const) {
    it(`gets ${want} warnings with a port of mode ${publishMode}, if its host ${hostAnswers ? "answers" : "is dead"}`, () => {
      const node = aNode({ status: { state: "DOWN", hostAnswers } });
      const spec = aServiceSpec({ endpoint: { ports: [{ targetPort: 80, publishMode }] } });
      assert.equal(absentNodeWarnings([node], aService({ spec })).length, want);
    });
  }
});
