import assert from "node:assert/strict";
import { createRootCa } from "../../../../src/ca/issuing/root-ca.ts";
import type { Cluster } from "../../../../src/gen/skep/Cluster.ts";
import type { ListFilters } from "../../../../src/gen/skep/ListFilters.ts";
import type { Release } from "../../../../src/gen/skep/Release.ts";
import type { ServiceSpecInput } from "../../../../src/gen/skep/ServiceSpec.ts";
import { type ReferableTable, tryResolve } from "../../../../src/manager/common/resolve.ts";
import { checkSubnetsFree } from "../../../../src/manager/control/check-subnets.ts";
import { clusterMethods } from "../../../../src/manager/control/clusters.ts";
import {
  matchesNode,
  matchesService,
  matchesTask,
} from "../../../../src/manager/control/filters.ts";
import { networkReaper } from "../../../../src/manager/control/network-reaper.ts";
import {
  checkPublishedPorts,
  hostModeWarnings,
} from "../../../../src/manager/control/published-ports.ts";
import { secretMethods } from "../../../../src/manager/control/secrets-and-configs.ts";
import { serviceMethods } from "../../../../src/manager/control/services.ts";
import { stopServiceMethods } from "../../../../src/manager/control/stop-service.ts";
import { backupKeyText, parseBackupKey } from "../../../../src/manager/recovery/backup-key.ts";
import type { StoreEvent } from "../../../../src/store/objects.ts";
import {
  aCluster,
  aNetwork,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { aFile, aNamedService, stateWith } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { accepted, having, partOf, refused, table } from "../../../support/tables.ts";
import {
  aReleaseOf,
  leaderContext,
} from "../../platform/storage/manager/volumes/mounting-services.ts";

const aLeader = () => ({
  ...createMemoryStore(),
  readBarrier: async () => {},
  random: seededRandom(1),
});

describe("a service is stopped", () => {
  async function stop(...states: Release["state"][]) {
    const [leader, service] = [aLeader(), aNamedService("shop_db")];
    leader.seed("service", service);
    leader.seed("release", ...states.map((state) => ({ ...aReleaseOf(1, service), state })));
    await stopServiceMethods(leader).setServiceStopped({ ref: service.id, stopped: true });
    return leader.store.view().get("service", service.id)?.stopped;
  }

  it("without a release", async () => assert.ok(await stop()));
  it("after a release", async () => assert.ok(await stop("RELEASE_DEPLOYED")));
  it("not during one", () => assert.rejects(stop("RELEASE_DEPLOYING"), /is being deployed/));
});

describe("a rebalance", () => {
  function rebalance(spec: ServiceSpecInput) {
    const leader = aLeader();
    leader.seed("service", aNamedService("web", spec));
    return serviceMethods(leader).rebalanceService({ ref: "web" });
  }

  it("takes a replicated service", () => assert.doesNotReject(rebalance({})));
  it("refuses a global one", () => assert.rejects(rebalance({ global: {} }), /only replicated/));
});

describe("a request for a secret", () => {
  it("does not get its data", async () => {
    const leader = aLeader();
    leader.seed("secret", aFile("key", "password"));
    assert.equal(
      (await secretMethods(leader).getSecret({ ref: "key" })).secret?.spec?.data?.length,
      0,
    );
  });

  it("creates none without a spec", () =>
    assert.rejects(secretMethods(aLeader()).createSecret({ spec: null }), /spec is missing/));
});

describe("a request for the cluster", () => {
  function read(...clusters: Cluster[]) {
    const leader = aLeader();
    leader.seed("cluster", ...clusters);
    return clusterMethods(leader).getCluster(partOf({}));
  }

  it("fails before that exists", () => assert.rejects(read(), /does not exist/));

  it("names the root that nodes shall trust, if there is one", async () => {
    const caCert = Buffer.from(createRootCa(leaderContext.nowMs).certificatePem);
    assert.deepEqual(
      (await read(aCluster({ rootCa: { caCert } }))).wantedTlsInfo?.trustRoot,
      caCert,
    );
    assert.equal((await read(aCluster())).wantedTlsInfo, null);
  });
});

table(
  "a reference finds",
  ([kind, ref]: [ReferableTable, string]) =>
    tryResolve(
      stateWith({ task: [aTask()], service: [aService(), aNamedService("db", {}, { id: "web" })] }),
      kind,
      ref,
    )?.id,
  {
    "an id before a name": [["service", "web"], "web"],
    "a task by a prefix of its id": [["task", "ta"], "task1"],
  },
);

table(
  "the subnet of an overlay network",
  ([name, pendingDelete]: [string, boolean]) =>
    checkSubnetsFree(
      stateWith({ network: [aNetwork({ pendingDelete })] }),
      aNetwork({ id: "new", spec: { driver: { name }, ipam: aNetwork().ipam } }),
    ),
  {
    "is refused to another": [["overlay", false], refused(/overlaps/)],
    "is free once its removal has begun": [["overlay", true], accepted],
  },
);

const leaving = aNetwork({
  id: "leaving",
  spec: { annotations: { name: "old" } },
  pendingDelete: true,
});

table(
  "the reaper of networks looks",
  (event: StoreEvent | undefined) => {
    const view = stateWith({ network: [aNetwork(), leaving] });
    return [...(event ? networkReaper.keysOf(event, view) : networkReaper.allKeys(view))];
  },
  {
    "at those being removed when it starts": [undefined, ["leaving"]],
    "at one that changes": [{ table: "network", kind: "update", object: leaving }, ["leaving"]],
  },
);

table(
  "two services with the same ingress port",
  (publishedPort: number) => {
    const spec = aServiceSpec({ endpoint: { ports: [{ publishedPort }] } });
    checkPublishedPorts(stateWith({ service: [aService({ spec })] }), spec, "other");
  },
  {
    "conflict if it has a number": [80, refused(/as an ingress port$/)],
    "do not if the cluster chooses that": [0, accepted],
  },
);

const filtersWith = (given: Partial<ListFilters>) =>
  partOf<ListFilters>({
    ids: [],
    idPrefixes: [],
    names: [],
    namePrefixes: [],
    labels: [],
    serviceIds: [],
    nodeIds: [],
    desiredStates: [],
    ...given,
  });

table(
  "a list has a service and its running task",
  (given: Partial<ListFilters>) => [
    matchesService(filtersWith(given), aService()),
    matchesTask(filtersWith(given), aTask(), stateWith()),
  ],
  {
    "both by the service's name": [{ names: ["web"] }, [true, true]],
    "neither by another": [{ names: ["db"] }, [false, false]],
    "not the task by another desired state": [{ desiredStates: ["SHUTDOWN"] }, [true, false]],
  },
);

table("a list has a node", (filters: ListFilters | null) => matchesNode(filters, aNode()), {
  "without filters": [null, true],
  "not under another name": [filtersWith({ names: ["host2"] }), false],
});

table(
  "on the host's network, the address of a port",
  (publishMode: "HOST" | "INGRESS") =>
    hostModeWarnings(
      aServiceSpec({
        task: { networks: [{ target: "host" }] },
        endpoint: { ports: [{ publishMode, hostIp: "10.0.0.1" }] },
      }),
    ),
  {
    "closes nothing in host mode": ["HOST", having([/closes nothing/])],
    "needs no such warning otherwise": ["INGRESS", []],
  },
);

const key = backupKeyText(Buffer.alloc(32));

table("the key of a backup", parseBackupKey, {
  "may end in a newline": [`${key}\n`, Buffer.alloc(32)],
  "may have no stray character": [`${key}!`, refused(/not a valid backup key/)],
});
