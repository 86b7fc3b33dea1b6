import type { Problem } from "../../../../gen/skep/Problem.ts";
import { usesIngress } from "../../../../manager/allocator/allocate-service.ts";
import { hiddenRouteText } from "../../../../manager/allocator/hidden-routes.ts";
import { routesOfNodes } from "../../../../model/networks/node-routes.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** Reports networks in use whose subnet shadows one of a node's host routes. */
export function* subnetProblems(view: StoreView): Generator<Problem[]> {
  const routes = routesOfNodes(view.all("node"));
  const services = routes.length === 0 ? [] : [...view.all("service")];
  const used = new Set(
    services.flatMap(({ spec }) => spec?.task?.networks ?? []).map(({ target }) => target),
  );
  for (const network of [...view.all("network")]) {
    const isInUse = network.spec?.ingress ? services.some(usesIngress) : used.has(network.id);
    if (!isInUse) continue;
    const text = hiddenRouteText(view, network, routes);
    const subject = { ...swarmSubject, stack: stackOfSpec(network.spec) };
    yield text === "" ? [] : [problemOf(subject, "subnet", text, `subnet-${network.id}`)];
  }
}
