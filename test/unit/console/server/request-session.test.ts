import assert from "node:assert/strict";
import type { ApiClient } from "../../../../src/client/connection/client.ts";
import { requestSession } from "../../../../src/console/server/request-session.ts";
import { errorResponseOf } from "../../../../src/console/server/route.ts";
import { warning } from "../../../../src/operations/session.ts";
import { partOf } from "../../../support/tables.ts";

describe("the session of a console's request", () => {
  const newSession = () => requestSession(partOf<ApiClient>({}), new AbortController().signal);

  it("masks stored values in messages and errors, also in earlier ones", () => {
    const session = newSession();
    session.emit(warning("swordfish42"));
    session.emit({ kind: "step" });
    session.hide?.(["swordfish42"]);
    assert.deepEqual(session.messages(), [warning("(hidden)")]);
    assert.equal(errorResponseOf(new Error("swordfish42"), session).message, "(hidden)");
  });

  it("counts the messages beyond its limit", () => {
    const session = newSession();
    for (let count = 0; count < 103; count += 1) session.emit(warning("again"));
    assert.deepEqual(session.messages().slice(100), [warning("3 more messages are not shown.")]);
  });
});
