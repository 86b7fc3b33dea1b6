import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import { newRevision } from "../../../src/model/specs/new-revision.ts";
import { revisionsWithSpecs } from "../../../src/model/specs/revisions.ts";
import { omitStoredSpecs } from "../../../src/store/revision-specs.ts";
import { StoreStateMachine } from "../../../src/store/state-machine.ts";
import { encodeEntry } from "../../../src/store/store-entry.ts";
import { aService, aServiceSpec } from "../../support/fakes/builders.ts";

const specBytes = 10_000;
const largeSpec = (number: number) =>
  aServiceSpec({ task: { container: { env: [`V${number}=${"x".repeat(specBytes)}`] } } });

/** A service whose revisions 1 to `count` - 1 are replaced. */
function withRevisions(count: number): Service {
  const revisions = Array.from({ length: count }, (_, at) =>
    newRevision(at + 1, at + 1 < count ? { spec: largeSpec(at + 1) } : {}),
  );
  return aService({ spec: largeSpec(count), revisionHistory: { revisions } });
}

function aManager(first: Service) {
  const machine = new StoreStateMachine({ onEvents() {}, onReset() {} });
  const create = { kind: "create", table: "service", expectedIndex: 0, object: first } as const;
  machine.apply({ index: 1, data: encodeEntry([create], 0) });
  return machine;
}

describe("the log entry of a service with large revisions", () => {
  const object = withRevisions(10);
  const update = { kind: "update", table: "service", expectedIndex: 1, object } as const;
  const data = encodeEntry([omitStoredSpecs(update, aManager(withRevisions(9)).view())], 0);
  const applied = (before: Service) => {
    const machine = aManager(before);
    machine.apply({ index: 2, data });
    return revisionsWithSpecs(must(machine.view().get("service", object.id), "the service"));
  };

  it("has only the current spec and the one that it adds", () => {
    assert.equal(Math.floor(data.length / specBytes), 2);
  });

  it("gives a manager all specs", () => {
    assert.deepEqual(applied(withRevisions(9)), revisionsWithSpecs(object));
  });

  it("gives a shorter history to a manager that lacks the omitted specs", () => {
    const numbers = applied(aService({ spec: largeSpec(9) })).map(({ number }) => number);
    assert.deepEqual(numbers, [9, 10]);
  });
});
