import type { RouteAssignment } from "../../../../../../src/gen/skep/RouteAssignment.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { checkRouteClaims } from "../../../../../../src/platform/sites/manager/routes/claims.ts";
import { listRoutes } from "../../../../../../src/platform/sites/manager/routes/list-routes.ts";
import { routesConcerned } from "../../../../../../src/platform/sites/manager/routes/route-extras.ts";
import { routeWarnings } from "../../../../../../src/platform/sites/manager/routes/route-warnings.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import { aNode, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aHost,
  aNamedService,
  aRoutedService,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import {
  accepted,
  having,
  type Parts,
  partOf,
  refused,
  table,
} from "../../../../../support/tables.ts";

const proxy = aHost(1, { proxy: { ports: [80, 443] } });
const site = aRoutedService("site", "a.test:80");
const routed = (routes: string) => ({
  annotations: { name: "web", labels: { "skep.routes": routes } },
});
const publishing = (publishedPort: number) => ({
  endpoint: { ports: [{ publishedPort, publishMode: "HOST" as const }] },
});
const taken = refused(/port '80' is already in use for routes on host1/);

table(
  "a host port 80 beside a proxy",
  ([given, spec]: [State, ServiceSpecInput?]) =>
    checkRouteClaims(
      stateWith({ node: [proxy], service: [site], ...given }),
      aServiceSpec({ ...publishing(80), ...spec }),
      "web",
    ),
  {
    "is refused": [[{}], taken],
    "is allowed with a node that has no proxy": [[{ node: [proxy, aHost(2)] }], accepted],
    "is refused if that node is down": [[{ node: [proxy, aHost(2, {}, down)] }], taken],
    "stays with a service that has it": [
      [{ service: [site, aNamedService("web", publishing(80))] }],
      accepted,
    ],
    "is refused to one that has only 443": [
      [{ service: [site, aNamedService("web", publishing(443))] }],
      taken,
    ],
    "may replace the last route": [
      [{ service: [aRoutedService("web", "a.test:80"), aNamedService("db")] }],
      accepted,
    ],
    "is free when the last site is being removed": [
      [{ service: [{ ...site, pendingDelete: true }] }],
      accepted,
    ],
    "is refused beside the service's own route": [[{ service: [] }, routed("a.test:80")], taken],
    "is free for UDP": [
      [{}, { endpoint: { ports: [{ publishedPort: 80, protocol: "UDP" }] } }],
      accepted,
    ],
    "is free while no proxy runs": [[{ node: [] }], accepted],
  },
);

table(
  "a route that a service without a stack has",
  (id: string) =>
    checkRouteClaims(stateWith({ service: [site] }), aServiceSpec(routed("a.test:80")), id),
  {
    "stays in its own update": ["site", accepted],
    "is refused to another": ["web", refused(/leads to the service site/)],
  },
);

const withGap = aServiceSpec({
  ...routed("a.test:80"),
  update: { order: "STOP_FIRST", parallelism: 1 },
});
const gap = having([/stops all its tasks/]);

table(
  "the warnings for an update of a site with one replica",
  ([before, given]: [ServiceSpecInput, State?]) =>
    routeWarnings(
      stateWith(given),
      { id: "web", spec: withGap },
      aServiceSpec({ ...withGap, ...before }),
    ),
  {
    "are none if nothing changes": [[{}], []],
    "name the gap when tasks are replaced": [[{ task: { container: { image: "web:0" } } }], gap],
    "name it when the route is new": [[{ annotations: {} }], gap],
    "name it when it had more replicas": [[{ replicated: { replicas: 3 } }], gap],
    "name a service with the same route": [
      [{}, { service: [aNamedService("db"), site] }],
      having([/service site has the route a.test too/]),
    ],
    "do not name one that is being removed": [
      [{}, { service: [{ ...site, pendingDelete: true }] }],
      [],
    ],
    "pass over a node that has not reported": [[{}, { node: [aNode({ description: null })] }], []],
    "do not name the service itself": [[{}, { service: [aRoutedService("web", "a.test:80")] }], []],
  },
);

table(
  "the list of routes",
  (ofTask: string) =>
    listRoutes(
      stateWith({
        service: [aRoutedService("blog", "z.test:80"), site],
        task: [aTask({ serviceId: "site", serviceAnnotations: routed(ofTask).annotations })],
      }),
      0,
    ).routes.map(({ route, servingTasks }) => `${route?.host} ${servingTasks}`),
  {
    "is sorted, and counts the tasks": ["a.test:80", ["a.test 1", "z.test 0"]],
    "counts no task with another port": ["a.test:81", ["a.test 0", "z.test 0"]],
  },
);

table(
  "a route whose only task is on a node that is down",
  (hostAnswers: boolean) => {
    const task = aTask({
      serviceId: "site",
      nodeId: "node1",
      serviceAnnotations: routed("a.test:80").annotations,
      desiredState: "SHUTDOWN",
      unreachable: {},
    });
    const node = aHost(1, {}, { status: { state: "DOWN", hostAnswers } });
    const [listed] = listRoutes(
      stateWith({ service: [site], node: [node], task: [task] }),
      0,
    ).routes;
    return [listed?.servingTasks, listed?.isOnDownNodes];
  },
  {
    "counts it while its host answers": [true, [1, true]],
    "has none if its host is dead": [false, [0, undefined]],
  },
);

const items = new Map([
  ["web", partOf<RouteAssignment>({ id: "web", routes: [{ login: "users" }] })],
]);

table(
  "the routes that are sent anew",
  (event: Parts<StoreEvent>) => routesConcerned(partOf<StoreEvent>(event), items),
  {
    "include those with a changed login": [{ table: "secret", object: aFile("users") }, ["web"]],
    "are none for a config of that name": [{ table: "config", object: aFile("users") }, []],
    "are all when maintenance begins": [
      { table: "cluster", object: { maintenance: { sites: [{}] } }, previous: {} },
      ["web"],
    ],
    "are none for other settings": [{ table: "cluster", object: {}, previous: {} }, []],
  },
);

table(
  "the list without routes",
  (service: Service) => listRoutes(stateWith({ node: [proxy], service: [service] }), 0),
  {
    "has no proxies": [aNamedService("db"), having({ proxies: [] })],
    "follows the removal of the last site": [
      { ...site, pendingDelete: true },
      having({ routes: [] }),
    ],
  },
);
