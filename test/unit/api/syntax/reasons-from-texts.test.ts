import assert from "node:assert/strict";
import {
  errorReasonFromText,
  updateFailureFromText,
} from "../../../../src/api/syntax/reasons/from-texts.ts";

describe("the reason in an error of dockerd", () => {
  for (const [given, want] of [
    ["page not found", "unknown-route"],
    ["invalid filter 'up-to-date'", "unknown-filter"],
    ["could not choose an IP address to advertise", "no-address"],
    ["rpc error: code = Unknown desc = update out of sequence", "out-of-date"],
    ["network n1 is in use by task t1", "in-use"],
    ["service web not found", undefined],
  ] as const)
    it(`is ${want} for "${given}"`, () => assert.equal(errorReasonFromText(given), want));
});

describe("the failed task in an update status of dockerd", () => {
  for (const [given, want] of [
    ["update paused due to failure or early termination of task t1", "t1"],
    ["update rolled back due to failure or early termination of task t2", "t2"],
    ["manually requested rollback", undefined],
    ["update in progress", undefined],
  ] as const)
    it(`is ${want} for "${given}"`, () => assert.equal(updateFailureFromText(given)?.taskId, want));
});
