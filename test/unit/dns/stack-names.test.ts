import assert from "node:assert/strict";
import type { NamedEndpoint, NamedService } from "../../../src/dns/name-index.ts";
import { containerIdOf } from "../../../src/model/task-name.ts";
import { buildZone, type ZoneInput } from "../../support/builds/build-zone.ts";

// Network "1" is 10.0.1.0/24, and so on. Every service has the alias "db".
function service(stack: string, host: number, ...networks: string[]): NamedService {
  return {
    ...{ id: stack, name: `${stack}_db`, stack, mode: "VIP" },
    virtualIps: networks.map((networkId) => ({
      networkId,
      address: `10.0.${networkId}.${host}/24`,
    })),
    aliases: networks.map((networkId) => ({ networkId, names: ["db"] })),
  };
}

function task(
  serviceId: string,
  networkId: string,
  host: number,
  more: Partial<NamedEndpoint> = {},
): NamedEndpoint {
  const address = `10.0.${networkId}.${host}/24`;
  return {
    serviceId,
    networkId,
    address,
    taskId: `t${host}`,
    taskName: `task${host}`,
    aliases: ["db"],
    serving: true,
    ...more,
  };
}

describe("names of services in stacks", () => {
  const [a, b] = [service("a", 2, "1", "2"), service("b", 3, "1")];
  const input: ZoneInput = {
    networks: ["2", "1"].map((id) => ({ id, name: `net${id}`, internal: false, subnet: "" })),
    attachments: ["1", "2"].map((networkId) => ({ networkId, address: `10.0.${networkId}.99/24` })),
    ownNames: [],
    stack: "a",
    services: [a, b],
    endpoints: [
      task("a", "1", 10, { hostname: "twin" }),
      task("a", "2", 10),
      task("a", "1", 11, { hostname: "twin", serving: false }),
      task("b", "1", 20),
      task("b", "1", 21, { hostname: "Early", serving: false }),
    ],
  };
  const roundRobin: NamedService = { ...a, mode: "DNSRR", virtualIps: [] };
  const squatter: NamedService = {
    ...service("evil", 6, "1"),
    aliases: [{ networkId: "1", names: ["b_db", "b_db.net1", "tasks.b_db", "task20", "cache"] }],
  };
  const cache = task("", "2", 30, { taskName: "Cache", aliases: ["0123456789ab"] });
  const squatted = { services: [a, b, squatter], endpoints: [...input.endpoints, cache] };
  const withHostname = (hostname: string) => ({
    endpoints: [cache, task("b", "1", 22, { hostname })],
  });
  const cases: { name: string; given: [string, Partial<ZoneInput>?]; want: string[] }[] = [
    { name: "an alias is one VIP of the own stack's service", given: ["db"], want: ["10.0.1.2"] },
    {
      name: "the other stack gets its own service",
      given: ["db", { stack: "b" }],
      want: ["10.0.1.3"],
    },
    {
      name: "a third stack gets both",
      given: ["db", { stack: "c" }],
      want: ["10.0.1.2", "10.0.1.3"],
    },
    { name: "the full name reaches another stack", given: ["b_db"], want: ["10.0.1.3"] },
    { name: "a service's name hides an alias", given: ["b_db", squatted], want: ["10.0.1.3"] },
    { name: "so it does with a suffix", given: ["b_db.net1", squatted], want: ["10.0.1.3"] },
    { name: "so does tasks.NAME", given: ["tasks.b_db", squatted], want: ["10.0.1.20"] },
    { name: "a task's name hides an alias", given: ["task20", squatted], want: ["10.0.1.20"] },
    { name: "a container's name hides an alias", given: ["cache", squatted], want: ["10.0.2.30"] },
    {
      name: "a container's name hides a task's hostname",
      given: ["cache", withHostname("cache")],
      want: ["10.0.2.30"],
    },
    {
      name: "a container's short id hides a task's hostname",
      given: ["0123456789ab", withHostname("0123456789ab")],
      want: ["10.0.2.30"],
    },
    {
      name: "a stack keeps its aliases for itself",
      given: ["cache", { ...squatted, stack: "evil" }],
      want: ["10.0.1.6"],
    },
    {
      name: "containers share a name with the aliases of other containers",
      given: ["cache", { endpoints: [cache, task("", "2", 31, { aliases: ["cache"] })] }],
      want: ["10.0.2.30", "10.0.2.31"],
    },
    { name: "a suffix chooses the network", given: ["db.net2"], want: ["10.0.2.2"] },
    { name: "tasks.ALIAS lists each serving task once", given: ["tasks.db"], want: ["10.0.1.10"] },
    {
      name: "dnsrr lists the serving tasks",
      given: ["db", { services: [roundRobin, b] }],
      want: ["10.0.1.10"],
    },
    {
      name: "a service without tasks still hides the other stack's",
      given: ["db", { services: [roundRobin, b], endpoints: [] }],
      want: [],
    },
    {
      name: "a network that no task has joined yet is avoided",
      given: ["db", { endpoints: [task("a", "2", 10)] }],
      want: ["10.0.2.2"],
    },
    {
      name: "a service hides containers on other networks",
      given: ["db", { services: [service("a", 2, "2")], endpoints: [task("", "1", 30)] }],
      want: ["10.0.2.2"],
    },
    {
      name: "a hostname resolves before its task is healthy",
      given: ["early"],
      want: ["10.0.1.21"],
    },
    {
      name: "in Compose's meaning, the own name is the task itself until it serves",
      given: ["db", { directServiceId: "a" }],
      want: ["10.0.1.99"],
    },
    {
      name: "and then all serving tasks",
      given: ["db", { directServiceId: "a", endpoints: [task("a", "1", 10), task("a", "1", 99)] }],
      want: ["10.0.1.10", "10.0.1.99"],
    },
    {
      name: "another service keeps its VIP",
      given: ["b_db", { directServiceId: "a" }],
      want: ["10.0.1.3"],
    },
    { name: "a shared hostname prefers serving tasks", given: ["twin"], want: ["10.0.1.10"] },
    {
      name: "a task's default hostname resolves",
      given: [containerIdOf("t20").slice(0, 12)],
      want: ["10.0.1.20"],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () =>
      assert.deepEqual(buildZone({ ...input, ...given[1] }).lookup(given[0])?.addresses, want),
    );
  }
});
