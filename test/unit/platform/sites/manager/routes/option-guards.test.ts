import { must } from "../../../../../../src/base/assert.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { SetMaintenanceRequest } from "../../../../../../src/gen/skep/SetMaintenanceRequest.ts";
import { checkRouteOptions } from "../../../../../../src/platform/sites/manager/routes/check-options.ts";
import { planMaintenance } from "../../../../../../src/platform/sites/manager/routes/plan-maintenance.ts";
import { routeAssignment } from "../../../../../../src/platform/sites/manager/routes/route-extras.ts";
import { proxyWarnings } from "../../../../../../src/platform/sites/manager/routes/route-warnings.ts";
import { aCluster, aNetwork } from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aHost,
  aRoutedService,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { accepted, having, partOf, refused, table } from "../../../../../support/tables.ts";

const files = { secret: [aFile("users", "ann:word")], config: [aFile("page", "<p>Sorry</p>")] };
const broken = (given: NodeInput) => ({
  node: [aHost(1, { proxy: { problems: ["broken"] } }, given)],
});
const routed = (...given: Parameters<typeof aRoutedService>) => ({
  service: [aRoutedService(...given)],
});
const [there, back] = ["a.test,redirect=b.test", "b.test,redirect=a.test"];

table(
  "the options of a route",
  ([routes, given, isDryRun = false]: [string, State?, boolean?]) =>
    checkRouteOptions(
      stateWith({ ...files, ...given }),
      must(aRoutedService("web", routes).spec, "the spec"),
      "web",
      isDryRun,
    ),
  {
    "may name a secret": [["a.test:80,login=users"], accepted],
    "name none that is missing": [["a.test:80,login=x"], refused(/no such secret/)],
    "may do so in a dry run": [["a.test:80,login=x", {}, true], accepted],
    "may stay as they are": [["a.test:80,login=x", routed("web", "a.test:80,login=x")], accepted],
    "close no loop": [[there, routed("other", back)], refused(/b\.test/)],
    "ignore a removed service": [[there, routed("other", back, { pendingDelete: true })], accepted],
    "ignore the loop of others": [
      ["c.test:80,hsts", routed("other", `${there};${back}`)],
      accepted,
    ],
  },
);

const closed = (...hosts: string[]) => ({
  cluster: [aCluster({ maintenance: { sites: hosts.map((host) => ({ host })) } })],
});

table(
  "the proxies get",
  ([routes, given]: [string, State?]) =>
    routeAssignment(
      stateWith({ ...files, network: [aNetwork({ spec: { ingress: true } })], ...given }),
      aRoutedService("web", routes),
      new Map(),
    ),
  {
    "a login and a page": [
      ["a.test:80,login=users,error-page=page"],
      having({
        extras: { logins: [{ secret: "users", salt: "id-users" }], pages: [{ html: /Sorry/ }] },
      }),
    ],
    "no unreadable login": [
      ["a.test:80,login=users", { secret: [aFile("users", "?")] }],
      having({ extras: undefined }),
    ],
    "maintenance only for its host": [
      ["a.test:80;b.test:80", closed("a.test")],
      having({
        extras: { maintenance: [{ host: "a.test" }] },
        routes: [{ allowed: [] }, { allowed: [] }],
      }),
    ],
  },
);

table(
  "maintenance",
  (request: Partial<SetMaintenanceRequest>) =>
    planMaintenance(
      stateWith({ ...routed("web", "a.test:80"), ...closed("old.test") }),
      partOf({ hosts: ["A.test"], isOn: true, page: "", allowed: [], ...request }),
    ),
  {
    begins: [
      { allowed: ["10.0.0.0/8"] },
      having([{ host: "old.test" }, { host: "a.test", allowed: ["10.0.0.0/8"] }]),
    ],
    "ends for a host that has lost its route": [{ hosts: ["old.test"], isOn: false }, []],
    "does not begin for it": [{ hosts: ["old.test"] }, refused(/no route has/)],
    "does not end for an unknown host": [
      { hosts: ["x.test"], isOn: false },
      refused(/no route has/),
    ],
    "needs a host": [{ hosts: [] }, refused(/at least one/)],
    "limits its exceptions": [{ allowed: Array(21).fill("::1") }, refused(/at most 20/)],
  },
);

const selecting = {
  cluster: [aCluster({ spec: { annotations: { labels: { "skep.routes.nodes": "edge" } } } })],
};

table(
  "the warnings about proxies",
  (given: State) => proxyWarnings(stateWith({ node: [aHost(1)], ...given })).join(),
  {
    "leave out a node that is down": [broken(down), ""],
    "say that no node has the label for routes": [selecting, /^no node serves routes/],
    "do not say so if one has": [
      {
        ...selecting,
        node: [aHost(1, {}, { spec: { annotations: { labels: { edge: "true" } } } })],
      },
      "",
    ],
    "count many nodes": [
      { node: [1, 2, 3, 4, 5, 6].map((n) => aHost(n, { proxy: { problems: ["broken"] } })) },
      /host5 and 1 more: broken$/,
    ],
    "spare a node without problems": [
      { node: [aHost(1)], ...routed("web", "a.test:80,hsts,compress,slow=1s") },
      "",
    ],
  },
);
