import assert from "node:assert/strict";
import type { ServiceStep } from "../../../src/project/plan/plan-stack.ts";
import { inReleaseOrder } from "../../../src/project/plan/release-order.ts";

const specWith = (port: number) => ({
  Labels: {},
  EndpointSpec: { Ports: [{ PublishedPort: port }] },
});

/** "web>db" waits until db is healthy, and "web~db" only follows it. Each service has had port 80. */
function stepOf(text: string, port: number): ServiceStep {
  const [name, service] = text.split(/[>~]/);
  const condition = text.includes(">") ? "service_healthy" : undefined;
  const dependsOn = service === undefined ? [] : [{ service, condition }];
  return { name, dependsOn, spec: specWith(port), present: { Spec: specWith(80) } } as never;
}

describe("the order of a release's steps", () => {
  const cases = [
    {
      name: "goes layer by layer",
      given: "db api>db admin>api auth>db queue worker>queue",
      want: "db queue api auth worker admin",
    },
    {
      name: "keeps a service without a condition behind its dependency",
      given: "db web>db admin>web proxy~web queue",
      want: "db queue web proxy admin",
    },
    { name: "bears a circle", given: "a~b b~a", want: "a b" },
    { name: "stays if a port is given up", given: "db api>db web", port: 81, want: "db api web" },
  ];
  for (const { name, given, port = 80, want } of cases) {
    it(name, () => {
      const steps = inReleaseOrder(given.split(" ").map((text) => stepOf(text, port)));
      assert.equal(steps.map((step) => step.name).join(" "), want);
    });
  }
});
