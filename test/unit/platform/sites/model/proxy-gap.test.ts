import assert from "node:assert/strict";
import type { ServiceSpecInput } from "../../../../../src/gen/skep/ServiceSpec.ts";
import { proxyGapWarnings } from "../../../../../src/platform/sites/model/proxy-gap.ts";
import { aServiceSpec } from "../../../../support/fakes/builders.ts";

const labelled = (labels: Record<string, string>) => ({ annotations: { name: "web", labels } });
const behindTraefik = (given: ServiceSpecInput) =>
  aServiceSpec({ ...labelled({ "traefik.enable": "true" }), ...given });
const two = { replicated: { replicas: 2 } };

describe("the warning of a gap behind Traefik", () => {
  const cases: { name: string; spec: ServiceSpecInput; before?: ServiceSpecInput; want: number }[] =
    [
      { name: "one stop-first replica", spec: {}, want: 1 },
      { name: "all replicas at once", spec: { ...two, update: { parallelism: 2 } }, want: 1 },
      { name: "all nodes at once", spec: { global: {}, update: { parallelism: 0 } }, want: 1 },
      {
        name: "a new image",
        spec: { task: { container: { image: "web:2" } } },
        before: {},
        want: 1,
      },
      { name: "scaling down to one", spec: {}, before: two, want: 1 },
      { name: "no change", spec: {}, before: {}, want: 0 },
      { name: "start-first", spec: { update: { order: "START_FIRST" } }, want: 0 },
      { name: "two replicas", spec: two, want: 0 },
      { name: "no replicas", spec: { replicated: { replicas: 0 } }, want: 0 },
      { name: "one node at a time", spec: { global: {} }, want: 0 },
      { name: "a job", spec: { replicatedJob: { totalCompletions: 1 } }, want: 0 },
      { name: "no labels", spec: labelled({}), want: 0 },
      { name: "the virtual IP", spec: labelled({ "traefik.swarm.lbswarm": "true" }), want: 0 },
    ];
  for (const { name, spec, before, want } of cases) {
    it(`${want === 0 ? "is not" : "is"} given for ${name}`, () => {
      const warnings = proxyGapWarnings(behindTraefik(spec), before ? behindTraefik(before) : null);
      assert.equal(warnings.length, want);
    });
  }
});
