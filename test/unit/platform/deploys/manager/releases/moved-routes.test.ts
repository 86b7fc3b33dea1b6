import assert from "node:assert/strict";
import { routesLabel } from "../../../../../../src/api/syntax/service-labels.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

function routed(name: string) {
  const { annotations } = named(name);
  const labels = { ...annotations.labels, [routesLabel]: "shop.test:80" };
  return step(name, "web:1", { annotations: { ...annotations, labels } });
}

describe("a release that gives a service the route of another", () => {
  const cases = [
    { name: "removes the other", given: [routed("site")], want: [] },
    { name: "takes it from the other", given: [routed("site"), step("web", "web:1")], want: [] },
    { name: "leaves it to both", given: [routed("site"), routed("web")], want: ["shop_web"] },
  ];
  for (const { name, given, want } of cases)
    it(`warns of ${want.join() || "no conflict"} if it ${name}`, async () => {
      const cluster = new ReleaseCluster();
      await cluster.deploy({ services: [routed("web")] });
      const { warnings } = await cluster.request({ services: given });
      assert.deepEqual(
        warnings.flatMap((text) => /^service (\S+) has the route/.exec(text)?.[1] ?? []),
        want,
      );
    });
});
