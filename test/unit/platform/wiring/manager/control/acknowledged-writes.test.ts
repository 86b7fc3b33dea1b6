import type { ControlApi } from "../../../../../../src/manager/control/control-api.ts";
import { withRequestDefaults } from "../../../../../../src/manager/control/local-control.ts";
import { createControl } from "../../../../../../src/platform/wiring/manager/control/all-methods.ts";
import { tableNames } from "../../../../../../src/store/objects.ts";
import { CaFixture } from "../../../../../support/certificates/ca-fixtures.ts";
import { aCluster, aNetwork, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import { inOrder, success } from "../../../../../support/fakes/faults.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import {
  aFile,
  aHolder,
  aHost,
  aNamedService,
  aRoutedService,
  aVolume,
  down,
  type State,
} from "../../../../../support/fakes/states.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { partOf } from "../../../../../support/tables.ts";

const state: State = {
  cluster: [
    aCluster({
      rootCa: new CaFixture(0).cluster().rootCa,
      repository: { id: "r", spec: { location: "/backups" }, status: {} },
      webhook: { url: "https://alerts.test", isUrlHeld: true },
    }),
  ],
  node: [aHolder(1), aHolder(2, []), aHost(3, {}, down)],
  network: [aNetwork()],
  service: [
    aRoutedService("web", "shop.test:80"),
    aNamedService("api", {}, { updateStatus: { state: "UPDATING" } }),
  ],
  secret: [aFile("key", "1")],
  config: [aFile("page", "1")],
  volume: [aVolume()],
};
const relabelled = (name: string) => ({ annotations: { name, labels: { new: "" } } });
const ip = "10.77.0.100";
const probed = aHost(1, { floating: { reports: [{ ip }] } });
const addAddress = (api: ControlApi) => api.addAddress({ ip });
const setAcme = (api: ControlApi) =>
  api.setAcme({ spec: { directory: "https://ca.test" }, agreesToTerms: true });
const addUser = (api: ControlApi) =>
  api.changeUser({ name: "ann", isNew: true, rights: ["read"], guard: "GUARD_SKIP" });
const createRelease = (api: ControlApi) =>
  api.createRelease({
    stack: "shop",
    origin: { user: "ann" },
    services: [{ spec: aNamedService("shop_db").spec }],
  });

const createJob = (api: ControlApi) =>
  api.createService({
    spec: aServiceSpec({
      annotations: { name: "job" },
      replicatedJob: { maxConcurrent: 1, totalCompletions: 1 },
    }),
  });
const startDetachedRun = (api: ControlApi) =>
  api.startDetachedRun({ oneOff: { serviceId: "api", specVersion: 1 } });

type Call = (api: ControlApi) => Promise<unknown>;
/** The last call of a row is tested, and those before it prepare the store. */
const rows: { readonly [Method in keyof ControlApi]?: readonly Call[] } = {
  updateNode: [
    async (api) =>
      api.updateNode({
        nodeId: "node2",
        version: (await api.getNode({ ref: "node2" })).node?.meta?.version ?? null,
        spec: { availability: "DRAIN" },
      }),
  ],
  removeNode: [(api) => api.removeNode({ ref: "node3" })],
  createService: [
    (api) => api.createService({ spec: aServiceSpec({ annotations: { name: "new" } }) }),
  ],
  updateService: [
    (api) => api.updateService({ serviceId: "web", version: { index: 1 }, spec: aServiceSpec() }),
  ],
  removeService: [(api) => api.removeService({ ref: "api" })],
  rebalanceService: [(api) => api.rebalanceService({ ref: "web" })],
  setServiceStopped: [(api) => api.setServiceStopped({ ref: "api", stopped: true })],
  setUpdatePaused: [(api) => api.setUpdatePaused({ ref: "api", paused: true })],
  triggerRun: [createJob, (api) => api.triggerRun({ ref: "job" })],
  startDetachedRun: [startDetachedRun],
  cancelRun: [
    createJob,
    async (api) => {
      const { service } = await api.getService({ ref: "job" });
      await api.cancelRun({ ref: "job", runId: service?.runs?.runs[0]?.id ?? "" });
    },
  ],
  createNetwork: [(api) => api.createNetwork({ spec: { annotations: { name: "new" } } })],
  updateNetwork: [
    (api) =>
      api.createNetwork({
        spec: {
          annotations: { name: "new" },
          driver: { name: "overlay", options: { encrypted: "" } },
        },
      }),
    (api) => api.updateNetwork({ ref: "new", encrypted: false }),
  ],
  removeNetwork: [(api) => api.removeNetwork({ ref: "backend" })],
  createSecret: [(api) => api.createSecret(aFile("new", "1"))],
  updateSecret: [
    async (api) =>
      api.updateSecret({
        secretId: "key",
        version: (await api.getSecret({ ref: "key" })).secret?.meta?.version ?? null,
        spec: relabelled("key"),
      }),
  ],
  removeSecret: [(api) => api.removeSecret({ ref: "key" })],
  removeConfig: [(api) => api.removeConfig({ ref: "page" })],
  updateCluster: [
    (api) => api.updateCluster({ version: { index: 1 }, spec: relabelled("default") }),
  ],
  addAddress: [addAddress],
  removeAddress: [addAddress, (api) => api.removeAddress({ ip })],
  changeUser: [addUser],
  removeUser: [addUser, (api) => api.removeUser({ name: "ann", guard: "GUARD_SKIP" })],
  setMaintenance: [(api) => api.setMaintenance({ hosts: ["shop.test"], isOn: true })],
  setAcme: [setAcme],
  retryAcme: [setAcme, (api) => api.retryAcme({})],
  rotateSiteCa: [(api) => api.rotateSiteCa({})],
  setRepository: [(api) => api.setRepository({})],
  requestRepositoryCheck: [(api) => api.requestRepositoryCheck({})],
  requestClusterBackup: [(api) => api.requestClusterBackup({})],
  setSilence: [(api) => api.setSilence({ name: "host3", duration: { seconds: 60 } })],
  setWebhook: [(api) => api.setWebhook({ url: "https://other.test" })],
  unsetWebhook: [(api) => api.unsetWebhook({})],
  resumeSwarm: [(api) => api.resumeSwarm({})],
  createRelease: [createRelease],
  cancelRelease: [createRelease, (api) => api.cancelRelease({ stack: "shop", user: "ann" })],
  removeReleases: [createRelease, (api) => api.removeReleases({ stack: "shop" })],
  removeStack: [createRelease, (api) => api.removeStack({ stack: "shop" })],
  endStack: [(api) => api.endStack({ stack: "shop" })],
  changeVariables: [(api) => api.changeVariables({ stack: "shop", values: { A: "1" } })],
  moveVolume: [(api) => api.moveVolume({ ref: "data", node: "node2" })],
  removeVolume: [(api) => api.removeVolume({ ref: "data" })],
};

for (const [method, calls] of Object.entries(rows)) {
  inOrder(`the response to ${method}`, ["write", success], async (steps) => {
    const memory = createMemoryStore();
    for (const table of tableNames) memory.seed(table, ...(state[table] ?? []));
    const control = createControl({
      ...memory,
      random: seededRandom(1),
      readBarrier: async () => {},
      leader: () => partOf({ floating: { check: (_ip, _hasHook, use) => use([probed]) } }),
    });
    const api = withRequestDefaults(control) as unknown as ControlApi;
    for (const call of calls) {
      if (call === calls.at(-1)) steps.patch("write", memory.proposer, "propose");
      await call(api);
    }
  });
}
