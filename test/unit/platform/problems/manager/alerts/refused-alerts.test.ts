import assert from "node:assert/strict";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import {
  callHeartbeat,
  postMessage,
} from "../../../../../../src/platform/problems/manager/alerts/post-message.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { partOf } from "../../../../../support/tables.ts";
import { withAnswer } from "../detection/fixed-answer.ts";

describe("the advice after a receiver's refusal", () => {
  const deps = { clock: new FakeClock() };
  const alert = (url: string) =>
    postMessage(partOf<Webhook>({ url, kind: "slack" }), { begun: [], over: [] }, deps);
  const heartbeat = (url: string) => callHeartbeat(url, deps);
  const rows = {
    "is none for a rate limit": [alert, 429, ""],
    "is none for a server error": [alert, 500, ""],
    "is to set the target of a redirect": [alert, 301, ": set the URL to which it redirects"],
    "names the URL and the kind for a client error": [alert, 400, ": check its URL and its kind"],
    "names no kind for a heartbeat": [heartbeat, 404, ": check its URL"],
  } as const;

  for (const [name, [send, status, advice]] of Object.entries(rows))
    it(name, async () =>
      assert.equal(
        await withAnswer(status, {}, send),
        `it answered with HTTP status ${status}${advice}`,
      ),
    );
});
