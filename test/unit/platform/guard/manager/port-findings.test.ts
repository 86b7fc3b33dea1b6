import type { HostAddresses } from "../../../../../src/gen/skep/HostAddresses.ts";
import type { PortConfigInput } from "../../../../../src/gen/skep/PortConfig.ts";
import { compareStates } from "../../../../../src/platform/guard/manager/compare-states.ts";
import { guardedState } from "../../../../../src/platform/guard/manager/guarded-state.ts";
import { databasePortProblems } from "../../../../../src/platform/problems/manager/detection/port-problems.ts";
import { aTaskSpec } from "../../../../support/fakes/builders.ts";
import { aHost, aNamedService, stateWith } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";

interface Given {
  readonly port?: PortConfigInput;
  readonly before?: PortConfigInput;
  readonly image?: string;
  readonly constraints?: string[];
  readonly labels?: Record<string, string>;
  readonly addresses?: HostAddresses;
  readonly isRollback?: boolean;
}

const ips = ["10.0.0.1", "203.0.113.7"];
const serviceOf = ({ port, image = "postgres:17", constraints = [], labels = {} }: Given) =>
  aNamedService("shop_db", {
    annotations: { labels },
    task: aTaskSpec({ container: { image }, placement: { constraints } }),
    endpoint: { ports: [{ targetPort: 5432, publishedPort: 5432, ...port }] },
  });
const nodesOf = ({ addresses = { ips } }: Given) => [aHost(1, { addresses })];
const refusal = ["port:db"];
const elsewhere = ["node.hostname==host2"];

table(
  "the findings of a change that publishes a port",
  (given: Given) => {
    const stored = given.before ? [serviceOf({ port: given.before })] : [];
    const view = stateWith({ node: nodesOf(given), service: stored });
    const after = guardedState(view, new Map([["shop_db", serviceOf(given).spec]]));
    const facts = { nowMs: 0, isRollback: given.isRollback ?? false };
    return compareStates(view, guardedState(view), after, facts).map(({ name }) => name);
  },
  {
    "a database on a public node": [{}, refusal],
    "on a public IPv6 address": [{ addresses: { ips: ["2001:db8::7"] } }, refusal],
    "a port that the swarm chooses": [{ port: { publishedPort: 0 } }, refusal],
    "a port that loses its address": [{ before: { hostIp: "127.0.0.1" } }, refusal],
    "another port of the container": [{ before: { targetPort: 9187 } }, refusal],
    "the mesh of a database that runs elsewhere": [{ constraints: elsewhere }, refusal],
    "host mode": [{ port: { publishMode: "HOST" } }, refusal],
    "host mode elsewhere": [{ port: { publishMode: "HOST" }, constraints: elsewhere }, []],
    "an explicit address": [{ port: { hostIp: "0.0.0.0" } }, []],
    "a port that was open": [{ before: { publishedPort: 15_432 } }, []],
    "a rollback that has not kept it closed": [{ isRollback: true }, ["port:db"]],
    "a web server": [{ image: "nginx:1" }, []],
    "a private node": [{ addresses: { ips: ["10.0.0.1", "fd00::1"] } }, []],
    "a node whose default address is private": [{ addresses: { ips, defaultIp: "10.0.0.1" } }, []],
  },
);

table(
  "the problem of a public database",
  (given: Given) =>
    databasePortProblems(stateWith({ node: nodesOf(given), service: [serviceOf(given)] })).map(
      ({ text }) => text,
    ),
  {
    "names the node and the remedy": [
      {},
      having([/shop_db .* 203\.0\.113\.7 on node host1; .* 127\.0\.0\.1:5432:5432/]),
    ],
    "ends with an address": [{ port: { hostIp: "0.0.0.0" } }, []],
    "ends with an answer in the label": [{ labels: { "skep.accept": "port:db replica" } }, []],
    "stays with a wildcard in the label": [
      { labels: { "skep.accept": "port:*" } },
      having([/shop_db/]),
    ],
  },
);
