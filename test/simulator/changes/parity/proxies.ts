import { outdatedProxies } from "../../../../src/platform/sites/manager/routes/proxy-states.ts";
import { routeAssignment } from "../../../../src/platform/sites/manager/routes/route-extras.ts";
import { currentSites } from "../../../../src/platform/sites/manager/routes/route-items.ts";
import { routesDigestOf } from "../../../../src/platform/sites/model/routes-digest.ts";
import type { Transaction } from "../../../../src/store/store-view.ts";
import type { SimGround } from "../ground.ts";

const reportMs = 200;
const addresses = { ips: ["203.0.113.2"], defaultIp: "203.0.113.2" };

/** Reports for every node that its proxy serves the current routes on a public address. The fake workers have none. */
export function startProxies({ leader: { store }, clock }: SimGround): void {
  let isDue = false;
  store.subscribe(() => {
    if (isDue) return;
    isDue = true;
    clock.setTimer(reportMs, () => {
      isDue = false;
      if (outdatedProxies(store.view()).length > 0) void store.update(confirmRoutes);
    });
  });
}

function confirmRoutes(tx: Transaction): void {
  const sites = currentSites(tx);
  const digest = routesDigestOf(
    [...tx.all("service")].flatMap((service) => routeAssignment(tx, service, sites) ?? []),
  );
  const proxy = { ports: [80, 443], problems: [], routes: { digest, isApplied: true } };
  for (const { description, ...node } of [...tx.all("node")])
    if (description)
      tx.update("node", { ...node, description: { ...description, addresses, proxy } });
}
