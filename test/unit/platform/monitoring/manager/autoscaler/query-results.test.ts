import assert from "node:assert/strict";
import { queryPrometheus } from "../../../../../../src/platform/monitoring/manager/autoscaler/prometheus-query.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { withAnswer } from "../../../problems/manager/detection/fixed-answer.ts";

describe("the result of a query to Prometheus", () => {
  const call = { clock: new FakeClock(), timeoutMs: 1_000, signal: new AbortController().signal };
  const query = (body: object) => withAnswer(200, body, (url) => queryPrometheus(url, "up", call));
  const vector = (...values: unknown[]) => ({
    data: { resultType: "vector", result: values.map((value) => ({ value: [0, value] })) },
  });
  const refusals = {
    "with the server's error": [{ error: "parse error" }, /parse error/],
    "for a range": [{ data: { resultType: "matrix", result: [] } }, /instant vector or a scalar/],
    "without a series": [vector(), /matches no series/],
    "with several series": [vector("1", "2"), /returns 2 series/],
    "without a number": [vector(null), /returns NaN/],
    "below zero": [vector("-1"), /returns -1/],
    "for infinity": [vector("+Inf"), /returns Infinity/],
    "from another kind of server": [{}, /no query result/],
  } as const;

  it("is the number of its only series", async () => assert.equal(await query(vector("2.5")), 2.5));
  it("may be a scalar", async () =>
    assert.equal(await query({ data: { resultType: "scalar", result: [0, "3"] } }), 3));
  for (const [name, [body, message]] of Object.entries(refusals))
    it(`is refused ${name}`, () => assert.rejects(query(body), message));
});
