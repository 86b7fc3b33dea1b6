import assert from "node:assert/strict";
import { onlyScales } from "../../../src/rest/access/stack/authorize-service.ts";
import type { RestContext } from "../../../src/rest/http/request.ts";
import { changedFields } from "../../../src/rest/routes/manual-edit.ts";
import { aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";
import { partOf } from "../../support/tables.ts";

describe("a request for a database, which is not classified yet", () => {
  const image = "postgres:17";
  const stored = aServiceSpec({ task: aTaskSpec({ container: { image } }) });
  const request = (seconds?: number) => {
    const task = aTaskSpec({ container: { image, stopGracePeriod: seconds ? { seconds } : null } });
    return { ...stored, task: { ...task, database: null } };
  };

  for (const [seconds, isChange] of [
    [undefined, false],
    [60, false],
    [10, true],
  ] as const)
    it(`with a grace period of ${seconds} is ${isChange ? "a" : "no"} change`, async () => {
      const fields = await changedFields(partOf<RestContext>({}), stored, request(seconds));
      assert.equal(fields.length, Number(isChange));
      assert.equal(onlyScales(stored, request(seconds)), !isChange);
    });
});
