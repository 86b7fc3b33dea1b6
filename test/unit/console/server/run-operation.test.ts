import assert from "node:assert/strict";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { requestSession } from "../../../../src/console/server/request-session.ts";
import { errorResponseOf } from "../../../../src/console/server/route.ts";
import { previewOrRun } from "../../../../src/console/server/run-operation.ts";
import { reviewFindings } from "../../../../src/operations/guard/review-findings.ts";

const harm = { Kind: "data", Name: "data:db", Stack: "", Text: "db loses hunter22", Advice: "" };
const loss = { Kind: "route", Name: "route:a.test", Stack: "", Text: "a.test goes", Advice: "" };
const question = { ...harm, Text: "db loses (hidden)" };

/** Sends a request for an operation with both findings and a stored value. */
async function send(body: object) {
  const { signal } = new AbortController();
  const client = new ApiClient("unix:///unused");
  const session = requestSession(client, signal);
  let runs = 0;
  const response = await previewOrRun({ client, session, body, signal }, async (inner, options) => {
    inner.hide?.(["hunter22"]);
    await reviewFindings(inner, [harm, loss], options);
    if (!options.dryRun) runs += 1;
  }).catch((error: unknown) => errorResponseOf(error, session));
  return { response, runs, messages: session.messages().map(({ text }) => text) };
}

describe("an operation in the console's server", () => {
  it("is only previewed without a diff, with harm as a question", async () => {
    const messages = [{ kind: "warning", text: "a.test goes" }];
    assert.deepEqual(await send({}), {
      response: { diff: "", messages, questions: [question] },
      runs: 0,
      messages: [],
    });
  });

  it("is refused without the answer, and names no flag", async () => {
    const message = "db loses (hidden)\na.test goes\nnothing was changed";
    assert.deepEqual(await send({ diff: "", accept: "data:other" }), {
      response: { status: 409, message, Findings: [question] },
      runs: 0,
      messages: [],
    });
  });

  it("runs with the answer, and still reports the findings", async () => {
    assert.deepEqual(await send({ diff: "", accept: "data:db" }), {
      response: undefined,
      runs: 1,
      messages: ["db loses (hidden)", "a.test goes"],
    });
  });

  for (const [name, body, want] of [
    ["another diff", { diff: "~ service db", accept: "data:db" }, /changed meanwhile/],
    ["a malformed answer", { diff: "", accept: "yes" }, /not the name of a finding/],
  ] as const)
    it(`does not run with ${name}`, async () => {
      const { response, runs } = await send(body);
      assert.match(JSON.stringify(response), want);
      assert.equal(runs, 0);
    });
});
