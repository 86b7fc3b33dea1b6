import assert from "node:assert/strict";
import type { NetworkInput } from "../../../../../../src/gen/skep/Network.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { Ledger } from "../../../../../../src/manager/allocator/ledger.ts";
import { addressValue } from "../../../../../../src/manager/allocator/network-pools.ts";
import type { FileTable } from "../../../../../../src/manager/common/file-references.ts";
import { checkSubnetsFree } from "../../../../../../src/manager/control/check-subnets.ts";
import { boundPortWarnings } from "../../../../../../src/manager/control/published-ports.ts";
import { removeFile } from "../../../../../../src/manager/control/secrets-and-configs.ts";
import { aliasesOfServices } from "../../../../../../src/manager/dispatcher/service-names.ts";
import { volumeMethods } from "../../../../../../src/platform/storage/manager/volume-methods.ts";
import { admissions } from "../../../../../../src/platform/wiring/manager/control/admissions.ts";
import { dryRun } from "../../../../../../src/platform/wiring/manager/control/dry-run.ts";
import {
  aCluster,
  aNetwork,
  aNode,
  aService,
  aServiceSpec,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import {
  aFile,
  aHolder,
  aHost,
  aNamedService,
  aRoutedService,
  aVolume,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { accepted, having, partOf, refused, table } from "../../../../../support/tables.ts";

table(
  "a file with the name of the repository's password",
  (kind: FileTable) =>
    removeFile(
      stateWith({
        cluster: [aCluster({ repository: { spec: { passwordSecret: "key" } } })],
        [kind]: [aFile("key")],
      }),
      kind,
      "key",
      { admissions, nowMs: 0 },
    ),
  {
    "cannot be removed if it is the secret": ["secret", refused(/in use by the repository/)],
    "can if it is a config": ["config", accepted],
  },
);

table(
  "the subnet of a new overlay",
  (other: NetworkInput) =>
    checkSubnetsFree(
      stateWith({ network: [aNetwork(other)] }),
      aNetwork({ id: "new", spec: { ipam: { configs: [{ subnet: "10.0.1.0/24" }] } } }),
    ),
  {
    "may not be that of another": [{}, refused(/overlaps/)],
    "may be that of a bridge": [{ spec: { driver: { name: "bridge" } } }, accepted],
    "does not clash with one that is yet to be chosen": [
      { ipam: null, spec: { ipam: { configs: [{}] } } },
      accepted,
    ],
  },
);

table(
  "a port with an address",
  (other: Node) =>
    boundPortWarnings(
      stateWith({ node: [other, aHost(2, { addresses: { ips: ["10.0.0.2"] } })] }),
      aServiceSpec({ endpoint: { ports: [{ publishedPort: 80, hostIp: "10.0.0.2" }] } }),
    ),
  {
    "does not warn of one that has never connected": [aNode({ description: null }), []],
  },
);

table(
  "a service reserves from containers",
  (targets: string[]) =>
    aliasesOfServices(
      stateWith({
        service: [
          aNamedService("web", {
            task: { networks: targets.map((target) => ({ target, aliases: [`in-${target}`] })) },
          }),
        ],
      }),
      aNetwork({ id: "a" }),
      ["web", "in-a", "in-b"],
    ),
  {
    "its name and its aliases on that network": [
      ["a", "b"],
      ["web", "in-a"],
    ],
    "nothing on other networks": [["b"], []],
  },
);

table(
  "an owner's address becomes free",
  (networkId: string) => {
    const ledger = new Ledger();
    const address = {
      kind: "address",
      networkId: "a",
      value: addressValue("10.0.1.2/24"),
    } as const;
    ledger.setAllocations("task1", [address]);
    return ledger.setAllocations("task1", [{ ...address, networkId }]);
  },
  { "when it has the same on another network": ["b", true], "not while it keeps it": ["a", false] },
);

table(
  "a dry run",
  (spec: ServiceSpecInput) => {
    let ids = 0;
    const view = stateWith({ node: ["b", "c", "a"].map((hostname, n) => aHost(n, { hostname })) });
    return dryRun(
      view,
      { services: [aServiceSpec(spec)], removedServiceIds: [], secrets: [], configs: [] },
      { nowMs: 0, newId: () => `id${ids++}` },
    ).services[0];
  },
  {
    "lists the tasks of a global service by hostname": [
      { global: {} },
      having({ tasks: ["a", "b", "c"].map((hostname) => ({ hostname })) }),
    ],
    "explains that a spec lacks its task": [
      { task: null },
      having({ refusal: /^(?!Cannot read).*(task|container)/i }),
    ],
    "explains that it lacks its container": [
      { task: {} },
      having({ refusal: /^(?!Cannot read).*container/i }),
    ],
    "places no task of a refused service": [
      { annotations: { name: "no name" } },
      having({ refusal: /name/, tasks: [] }),
    ],
    "accepts a secret that does not exist yet": [
      {
        task: {
          container: {
            image: "web:1",
            secrets: [{ secretName: "key", file: { name: "key", uid: "0", gid: "0" } }],
          },
        },
      },
      having({ refusal: "" }),
    ],
  },
);

describe("the prune of volumes", () => {
  for (const isTrial of [true, false])
    it(isTrial ? "only lists copies in a dry run" : "discards them otherwise", async () => {
      const { store, seed, clock } = createMemoryStore();
      seed("cluster", aCluster());
      seed("node", aHolder(1));
      seed("volume", aVolume());
      const { copies } = await volumeMethods(
        partOf({ store, clock, readBarrier: async () => {}, random: seededRandom(1) }),
        () => undefined,
      ).pruneVolumes({ all: true, dryRun: isTrial });
      assert.equal(copies?.length, 1);
      assert.deepEqual(
        store.view().get("volume", "data")?.discardedCopyIds,
        isTrial ? [] : ["copy1"],
      );
    });
});

const attached = (target: string) => aTaskSpec({ networks: [{ target }] });

table(
  "the dry run of an unchanged service that names its network",
  (given: TaskInput) =>
    dryRun(
      stateWith({
        node: [aNode()],
        network: [aNetwork()],
        service: [aService({ spec: aServiceSpec({ task: attached("network1") }) })],
        task: [aTask({ spec: attached("network1"), ...given })],
      }),
      {
        services: [aServiceSpec({ task: attached("backend") })],
        removedServiceIds: [],
        secrets: [],
        configs: [],
      },
      { nowMs: 0, newId: () => "new" },
    ).services[0]?.tasks,
  {
    "keeps a task that runs": [{}, having([{ kept: true }])],
    "replaces one that is being removed": [{ desiredState: "REMOVE" }, having([{ kept: false }])],
  },
);

table(
  "a file with the name of a served certificate",
  (kind: FileTable) =>
    removeFile(
      stateWith({
        service: [aRoutedService("web", "a.test:80")],
        config: [aFile("site")],
        secret: [
          {
            id: "s",
            spec: { annotations: { name: "site", labels: { "skep.certificate": "true" } } },
          },
        ],
        certificate: [{ id: "a.test", served: { issuer: "ISSUER_SECRET", origin: "site" } }],
      }),
      kind,
      "site",
      { admissions, nowMs: 0 },
    ),
  {
    "cannot be removed if it is the secret": [
      "secret",
      refused(/in use as the certificate of a.test/),
    ],
    "can if it is a config": ["config", accepted],
  },
);
