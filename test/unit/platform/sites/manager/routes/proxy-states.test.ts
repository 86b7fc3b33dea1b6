import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { ProxyStatusInput } from "../../../../../../src/gen/skep/ProxyStatus.ts";
import { outdatedProxies } from "../../../../../../src/platform/sites/manager/routes/proxy-states.ts";
import { routeAssignment } from "../../../../../../src/platform/sites/manager/routes/route-extras.ts";
import { routesDigestOf } from "../../../../../../src/platform/sites/model/routes-digest.ts";
import { aService, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { aHost, down, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

const serviceWith = (route: string) =>
  aService({
    spec: aServiceSpec({ annotations: { name: "web", labels: { "skep.routes": route } } }),
  });
const current = "a.test:80,login=staff";

/** The report of a node that was assigned this route, while the login's secret had this content. */
function reportOf(route: string, { isApplied = true, logins = "a:new" } = {}): ProxyStatusInput {
  const assignment = routeAssignment(viewWith([], logins), serviceWith(route), new Map());
  const digest = routesDigestOf(assignment ? [assignment] : []);
  return { problems: ["a problem"], routes: { digest, isApplied } };
}

function viewWith(node: NodeInput[], logins = "a:new") {
  const spec = { annotations: { name: "staff" }, data: Buffer.from(logins) };
  return stateWith({ node, service: [serviceWith(current)], secret: [{ id: "secret1", spec }] });
}

table(
  "a node's proxy",
  ([proxy, given]: [ProxyStatusInput | null, NodeInput?]) =>
    outdatedProxies(viewWith([aHost(1, { proxy }, given)])).flatMap(({ state, problems }) => [
      state,
      ...problems,
    ]),
  {
    "is up to date with the current routes": [[reportOf(current)], []],
    "is pending before its first report": [[null], ["pending"]],
    "is pending without the login": [[reportOf("a.test:80")], ["pending"]],
    "is pending with the earlier password": [[reportOf(current, { logins: "a:old" })], ["pending"]],
    "has failed if it rejected them": [
      [reportOf(current, { isApplied: false })],
      ["failed", "a problem"],
    ],
    "is pending if it rejected earlier ones": [
      [reportOf("a.test:80", { isApplied: false })],
      ["pending"],
    ],
    "is unreachable on a node that is down": [[reportOf("a.test:80"), down], ["unreachable"]],
    "is up to date if that node had them": [[reportOf(current), down], []],
  },
);
