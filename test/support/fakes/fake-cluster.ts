import { must } from "../../../src/base/assert.ts";
import { BoundedQueue } from "../../../src/base/async/bounded-queue.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { newId } from "../../../src/base/ids.ts";
import type { Random } from "../../../src/base/random.ts";
import type { Annotations } from "../../../src/gen/skep/Annotations.ts";
import type { Cluster } from "../../../src/gen/skep/Cluster.ts";
import type { Config, ConfigInput } from "../../../src/gen/skep/Config.ts";
import type { ListFiltersInput } from "../../../src/gen/skep/ListFilters.ts";
import type { Meta } from "../../../src/gen/skep/Meta.ts";
import type { Network, NetworkInput } from "../../../src/gen/skep/Network.ts";
import type { Node } from "../../../src/gen/skep/Node.ts";
import type { Secret, SecretInput } from "../../../src/gen/skep/Secret.ts";
import type { Service, ServiceInput } from "../../../src/gen/skep/Service.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { Version, VersionInput } from "../../../src/gen/skep/Version.ts";
import type { WatchMessage } from "../../../src/gen/skep/WatchMessage.ts";
import { nextUpdateStatus } from "../../../src/manager/control/pause-update.ts";
import { withEncryption } from "../../../src/model/networks/encrypted-network.ts";
import {
  currentRunOf,
  runNameOf,
  withCancelledRun,
  withNewRun,
} from "../../../src/model/runs/run-history.ts";
import { desiredReplicas } from "../../../src/model/service-mode.ts";
import { revisionHistoryOf, revisionsWithSpecs } from "../../../src/model/specs/revisions.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import type { ClusterApi } from "../../../src/rest/backend/cluster-api.ts";
import { matchesLabels } from "../../../src/rest/http/filters.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import { migrateService } from "../../../src/store/migrations/migrate.ts";
import { aCluster, aNode, aTask } from "./builders.ts";

interface Stored {
  id: string;
  meta: Meta | null;
  spec?: { annotations: Annotations | null } | { annotations?: Annotations | null } | object | null;
}

const codecs = {
  service: messageCodec<ServiceInput, Service>("Service"),
  network: messageCodec<NetworkInput, Network>("Network"),
  secret: messageCodec<SecretInput, Secret>("Secret"),
  config: messageCodec<ConfigInput, Config>("Config"),
};

/** Gives a service the classification and the revisions that follow from its two specs. */
const serviceCodec = {
  encode: codecs.service.encode,
  decode: (bytes: Uint8Array) => migrateService(codecs.service.decode(bytes)),
};

/**
 * A cluster of one manager in memory, for tests of the REST server. It has objects, versions, names and watch.
 * Tasks of a new service run immediately. Nothing is scheduled or validated.
 */
export class FakeCluster implements ClusterApi {
  readonly nodes = new Map<string, Node>();
  readonly services = new Map<string, Service>();
  readonly tasks = new Map<string, Task>();
  readonly networks = new Map<string, Network>();
  readonly secrets = new Map<string, Secret>();
  readonly configs = new Map<string, Config>();
  /** Reasons by service name for which a dry run refuses a service. */
  readonly refusals = new Map<string, string>();
  cluster: Cluster;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #watchers = new Set<BoundedQueue<WatchMessage>>();
  #index = 10;

  constructor(deps: { clock: Clock; random: Random }) {
    this.#clock = deps.clock;
    this.#random = deps.random;
    this.cluster = aCluster({
      id: "clusterabcdefghijklmnopqr",
      rootCa: {
        caCert: Buffer.from("-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n"),
        joinTokens: { worker: "SWMTKN-1-digest-worker", manager: "SWMTKN-1-digest-manager" },
      },
    });
    this.nodes.set(
      "nodeabcdefghijklmnopqrstu",
      aNode({
        id: "nodeabcdefghijklmnopqrstu",
        spec: { annotations: {}, desiredRole: "MANAGER" },
        role: "MANAGER",
        managerStatus: { addr: "10.77.0.1:2377", leader: true, reachability: "REACHABLE" },
      }),
    );
  }

  readonly getNode: ClusterApi["getNode"] = async ({ ref }) => ({
    node: find("node", this.nodes, ref, (node) => node.description?.hostname ?? ""),
  });
  readonly listNodes: ClusterApi["listNodes"] = async ({ filters }) => ({
    nodes: [...this.nodes.values()].filter((node) =>
      matches(filters, node, node.description?.hostname ?? "", node.spec?.annotations),
    ),
  });
  readonly updateNode: ClusterApi["updateNode"] = async ({ nodeId, version, spec }) => {
    const old = find("node", this.nodes, nodeId);
    const node = aNode({ ...old, spec: spec ?? null, meta: this.#nextMeta(old.meta, version) });
    this.nodes.set(node.id, node);
    this.#tell("update", "node", node.id, node.description?.hostname ?? "");
    return { node };
  };
  readonly removeNode: ClusterApi["removeNode"] = async ({ ref, force }) => {
    const node = find("node", this.nodes, ref);
    if (force !== true) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `node ${node.id} is not down and can't be removed`,
      );
    }
    this.nodes.delete(node.id);
    return {};
  };

  readonly getService: ClusterApi["getService"] = async ({ ref, withRevisions }) => {
    const service = find("service", this.services, ref);
    if (!withRevisions) return { service };
    const revisions = revisionsWithSpecs(service);
    return {
      service: { ...service, revisionHistory: { ...revisionHistoryOf(service), revisions } },
    };
  };
  readonly listServices: ClusterApi["listServices"] = async ({ filters }) => ({
    services: listed(this.services, filters),
  });
  readonly createService: ClusterApi["createService"] = async ({ spec }) => {
    const service = this.#create("service", this.services, serviceCodec, { spec: spec ?? null });
    this.#runTasks(service);
    return { service, warnings: [] };
  };
  readonly updateService: ClusterApi["updateService"] = async (request) => {
    const old = find("service", this.services, request.serviceId);
    const spec = request.rollback === true ? old.previousSpec : request.spec;
    const service = this.#update("service", this.services, serviceCodec, old, request.version, {
      ...old,
      spec: spec ?? null,
      previousSpec: old.spec,
      revisionHistory: null,
    });
    this.#runTasks(service);
    return { service, warnings: [] };
  };
  readonly removeService: ClusterApi["removeService"] = async ({ ref }) => {
    const service = this.#remove("service", this.services, ref);
    for (const task of this.tasks.values()) {
      if (task.serviceId === service.id) this.tasks.delete(task.id);
    }
    return {};
  };
  readonly setServiceStopped: ClusterApi["setServiceStopped"] = async ({
    ref,
    stopped = false,
  }) => {
    const service = find("service", this.services, ref);
    this.services.set(service.id, { ...service, stopped });
    return {};
  };
  readonly setUpdatePaused: ClusterApi["setUpdatePaused"] = async ({ ref, paused = false }) => {
    const service = find("service", this.services, ref);
    this.services.set(service.id, {
      ...service,
      updateStatus: nextUpdateStatus(service, paused, 0),
    });
    return {};
  };
  readonly rebalanceService: ClusterApi["rebalanceService"] = async ({ ref }) => {
    find("service", this.services, ref);
    return {};
  };
  readonly triggerRun: ClusterApi["triggerRun"] = async ({ ref }) => {
    const service = withNewRun(find("service", this.services, ref), {
      nowMs: 0,
      cause: "RUN_BY_USER",
    });
    this.services.set(service.id, service);
    return { name: runNameOf(service, must(currentRunOf(service), "the run")), warnings: [] };
  };
  readonly startDetachedRun: ClusterApi["startDetachedRun"] = () =>
    Promise.reject(new ClusterError("FAILED_PRECONDITION", "this cluster runs no tasks"));
  readonly cancelRun: ClusterApi["cancelRun"] = async ({ ref }) => {
    const service = find("service", this.services, ref);
    this.services.set(service.id, withCancelledRun(service, "a user cancelled it"));
    return {};
  };
  readonly listServiceCounts: ClusterApi["listServiceCounts"] = async ({ serviceIds }) => ({
    counts: (serviceIds ?? []).map((serviceId) => {
      const tasks = [...this.tasks.values()].filter((task) => task.serviceId === serviceId).length;
      return { serviceId, desiredTasks: tasks, runningTasks: tasks, completedTasks: 0 };
    }),
  });

  getMetrics: ClusterApi["getMetrics"] = async () => ({
    nodes: [],
    services: [],
    tasks: [],
    volumes: [],
    omittedTasks: 0,
  });

  getCurves: ClusterApi["getCurves"] = async () => ({
    startMs: 0,
    stepMs: 10_000,
    steps: 0,
    subjects: [],
    omittedSubjects: 0,
    next: "",
  });

  getMetricsHistory: ClusterApi["getMetricsHistory"] = async () => ({
    stepSeconds: 10,
    points: [],
  });

  readonly listRoutes: ClusterApi["listRoutes"] = async () => ({
    routes: [],
    proxies: [],
    outdatedProxies: [],
    warnings: [],
  });
  readonly getRouteTop: ClusterApi["getRouteTop"] = async () => ({
    isComplete: true,
    top: null,
    warnings: [],
  });
  readonly setMaintenance: ClusterApi["setMaintenance"] = async () => ({});
  readonly listProblems: ClusterApi["listProblems"] = async () => ({ problems: [] });
  readonly listFailures: ClusterApi["listFailures"] = async () => ({ records: [] });
  readonly getWebhook = async (): Promise<never> => {
    throw new ClusterError("NOT_FOUND", "the swarm has no webhook");
  };
  readonly getClockReset = async () => ({
    fromMs: 1,
    toMs: 1,
    objects: 0,
    stacks: [],
    replacesSiteCa: false,
  });
  readonly acceptState = async () => ({ hostnames: [] });
  readonly resetClock = this.getClockReset;
  readonly setSilence = this.listProblems;
  readonly setWebhook = this.getWebhook;
  readonly unsetWebhook = this.getWebhook;
  readonly resumeSwarm = async () => ({ jobs: [], alerts: false, heartbeat: false });
  readonly testWebhook = this.getWebhook;
  readonly listWebhooks = async () => ({ webhooks: [], unwatched: null });
  readonly queueDeploy = async () => ({
    ahead: [],
    release: 0,
    releaseUser: "",
    isTransient: false,
    endedRelease: 0,
  });
  readonly getForecast: ClusterApi["getForecast"] = async () => ({ nodes: [], expiries: [] });
  readonly checkHosts: ClusterApi["checkHosts"] = async () => ({ isComplete: true, hosts: [] });
  readonly checkDisks: ClusterApi["checkDisks"] = async () => ({ isComplete: true, reports: [] });
  readonly checkAdoption: ClusterApi["checkAdoption"] = async () => ({
    isComplete: true,
    reports: [],
  });
  readonly checkNetwork: ClusterApi["checkNetwork"] = async () => ({
    paths: [],
    problems: [],
    omitted: 0,
    warnings: [],
  });

  readonly listAddresses: ClusterApi["listAddresses"] = async () => ({ addresses: [] });
  readonly addAddress: ClusterApi["addAddress"] = this.listAddresses;
  readonly removeAddress: ClusterApi["removeAddress"] = this.listAddresses;
  readonly changeUser: ClusterApi["changeUser"] = async () => ({});
  readonly removeUser: ClusterApi["removeUser"] = this.changeUser;
  readonly getAcme: ClusterApi["getAcme"] = async () => ({ acme: null });
  readonly setAcme: ClusterApi["setAcme"] = this.getAcme;
  readonly retryAcme: ClusterApi["retryAcme"] = this.getAcme;
  readonly getSiteCa: ClusterApi["getSiteCa"] = async () => ({ certificate: "" });
  readonly rotateSiteCa: ClusterApi["rotateSiteCa"] = this.getSiteCa;
  readonly listVolumes: ClusterApi["listVolumes"] = async ({ ref }) =>
    ref ? noVolume({ ref }) : { volumes: [] };
  readonly moveVolume: ClusterApi["moveVolume"] = noVolume;
  readonly cloneCopy: ClusterApi["cloneCopy"] = noVolume;
  readonly useVolume: ClusterApi["useVolume"] = noVolume;
  readonly backUpVolume: ClusterApi["backUpVolume"] = noVolume;
  readonly getBackupStatus: ClusterApi["getBackupStatus"] = noVolume;
  readonly verifyVolume: ClusterApi["verifyVolume"] = noVolume;
  readonly getRestorePlan: ClusterApi["getRestorePlan"] = noVolume;
  readonly restoreVolume: ClusterApi["restoreVolume"] = noVolume;
  readonly removeVolume: ClusterApi["removeVolume"] = noVolume;
  readonly findPaths: ClusterApi["findPaths"] = async () => ({ paths: [] });
  readonly pruneVolumes: ClusterApi["pruneVolumes"] = async () => ({ copies: [], skipped: [] });

  readonly createRelease: ClusterApi["createRelease"] = noReleases;
  readonly lendLogins: ClusterApi["lendLogins"] = noReleases;
  readonly cancelRelease: ClusterApi["cancelRelease"] = noReleases;
  readonly listReleases: ClusterApi["listReleases"] = async () => ({ releases: [], progress: [] });
  readonly listExpiries: ClusterApi["listExpiries"] = async () => ({ expiries: [] });
  readonly removeStack: ClusterApi["removeStack"] = async () => ({ objects: [] });
  readonly endStack: ClusterApi["endStack"] = async () => ({});
  readonly removeReleases: ClusterApi["removeReleases"] = async () => ({});
  readonly listBuiltImages: ClusterApi["listBuiltImages"] = async () => ({ images: [] });
  readonly getVariables: ClusterApi["getVariables"] = async () => ({
    variables: [],
    release: 0,
    inputs: null,
    compose: "",
    hidden: [],
  });
  readonly changeVariables: ClusterApi["changeVariables"] = noReleases;
  readonly listHiddenValues: ClusterApi["listHiddenValues"] = async () => ({ stacks: [] });

  readonly dryRun: ClusterApi["dryRun"] = async ({ services }) => ({
    services: (services ?? []).map(({ annotations }) => ({
      name: annotations?.name ?? "",
      tasks: [{ slot: 1, nodeId: "nodeabcdefghijklmnopqrstu", hostname: "host1", kept: false }],
      unplaced: [],
      warnings: [],
      volumeNotes: [],
      refusal: this.refusals.get(annotations?.name ?? "") ?? "",
    })),
    changedSecrets: [],
  });

  readonly getTask: ClusterApi["getTask"] = async ({ ref }) => ({
    task: find("task", this.tasks, ref),
  });
  readonly listTasks: ClusterApi["listTasks"] = async ({ filters }) => ({
    tasks: [...this.tasks.values()].filter(
      (task) =>
        matches(filters, task, "", task.serviceAnnotations) &&
        anyOf(filters?.serviceIds, (id) => task.serviceId === id) &&
        anyOf(filters?.nodeIds, (id) => task.nodeId === id) &&
        anyOf(filters?.desiredStates, (state) => task.desiredState === state),
    ),
  });

  readonly getNetwork: ClusterApi["getNetwork"] = async ({ ref }) => ({
    usage: [],
    network: find("network", this.networks, ref),
  });
  readonly listNetworks: ClusterApi["listNetworks"] = async ({ filters }) => ({
    networks: listed(this.networks, filters),
  });
  readonly createNetwork: ClusterApi["createNetwork"] = async ({ spec }) => {
    const number = this.networks.size + 1;
    const network = this.#create("network", this.networks, codecs.network, {
      spec: spec ?? null,
      vni: 4096 + number,
      ipam: {
        driver: { name: "default" },
        configs: spec?.ipam?.configs?.length
          ? spec.ipam.configs
          : [{ subnet: `10.0.${number}.0/24`, gateway: `10.0.${number}.1` }],
      },
    });
    return { network };
  };
  readonly updateNetwork: ClusterApi["updateNetwork"] = async ({ ref, encrypted }) => {
    const network = find("network", this.networks, ref);
    const spec = network.spec && withEncryption(network.spec, encrypted ? "" : undefined);
    this.networks.set(network.id, { ...network, spec });
    return {};
  };
  readonly removeNetwork: ClusterApi["removeNetwork"] = async ({ ref }) => {
    this.#remove("network", this.networks, ref);
    return {};
  };

  readonly getSecret: ClusterApi["getSecret"] = async ({ ref }) => ({
    secret: find("secret", this.secrets, ref),
  });
  readonly listSecrets: ClusterApi["listSecrets"] = async ({ filters }) => ({
    secrets: listed(this.secrets, filters),
  });
  readonly createSecret: ClusterApi["createSecret"] = async ({ spec }) => ({
    secret: this.#create("secret", this.secrets, codecs.secret, { spec: spec ?? null }),
  });
  readonly updateSecret: ClusterApi["updateSecret"] = async ({ secretId, version, spec }) => {
    const old = find("secret", this.secrets, secretId);
    const secret = this.#update("secret", this.secrets, codecs.secret, old, version, {
      spec: spec ?? null,
    });
    return { secret };
  };
  readonly removeSecret: ClusterApi["removeSecret"] = async ({ ref }) => {
    this.#remove("secret", this.secrets, ref);
    return {};
  };

  readonly getConfig: ClusterApi["getConfig"] = async ({ ref }) => ({
    config: find("config", this.configs, ref),
  });
  readonly listConfigs: ClusterApi["listConfigs"] = async ({ filters }) => ({
    configs: listed(this.configs, filters),
  });
  readonly createConfig: ClusterApi["createConfig"] = async ({ spec }) => ({
    config: this.#create("config", this.configs, codecs.config, { spec: spec ?? null }),
  });
  readonly updateConfig: ClusterApi["updateConfig"] = async ({ configId, version, spec }) => {
    const old = find("config", this.configs, configId);
    const config = this.#update("config", this.configs, codecs.config, old, version, {
      spec: spec ?? null,
    });
    return { config };
  };
  readonly removeConfig: ClusterApi["removeConfig"] = async ({ ref }) => {
    this.#remove("config", this.configs, ref);
    return {};
  };

  readonly getCluster: ClusterApi["getCluster"] = async () => ({
    cluster: this.cluster,
    wantedTlsInfo: null,
    appliedIndex: 1,
  });
  readonly updateCluster: ClusterApi["updateCluster"] = async (request) => {
    const meta = this.#nextMeta(this.cluster.meta, request.version);
    const tokens = this.cluster.rootCa?.joinTokens;
    const joinTokens = {
      worker: `${tokens?.worker ?? ""}${request.rotateWorkerToken === true ? "2" : ""}`,
      manager: `${tokens?.manager ?? ""}${request.rotateManagerToken === true ? "2" : ""}`,
    };
    this.cluster = aCluster({
      ...this.cluster,
      meta,
      spec: request.spec ?? null,
      rootCa: { ...this.cluster.rootCa, joinTokens },
    });
    return { cluster: this.cluster };
  };

  async *watch(signal: AbortSignal): AsyncGenerator<WatchMessage, void, void> {
    const queue = new BoundedQueue<WatchMessage>({ itemsMax: 100, onFull: "drop-oldest" });
    this.#watchers.add(queue);
    signal.addEventListener("abort", () => queue.close(), { once: true });
    try {
      yield* queue;
    } finally {
      this.#watchers.delete(queue);
    }
  }

  #create<I extends object, O extends Stored>(
    kind: string,
    table: Map<string, O>,
    codec: { encode(input: I): Uint8Array; decode(bytes: Uint8Array): O },
    input: I,
  ): O {
    const made = codec.decode(codec.encode(input));
    const name = nameOf(made);
    if ([...table.values()].some((other) => nameOf(other) === name)) {
      throw new ClusterError(
        "ALREADY_EXISTS",
        `name conflicts with an existing object: ${kind} ${name} already exists`,
      );
    }
    made.id = newId(this.#random);
    made.meta = this.#nextMeta(null, undefined);
    table.set(made.id, made);
    this.#tell("create", kind, made.id, name);
    return made;
  }

  #update<I extends object, O extends Stored>(
    kind: string,
    table: Map<string, O>,
    codec: { encode(input: I): Uint8Array; decode(bytes: Uint8Array): O },
    old: O,
    version: VersionInput | null | undefined,
    input: I,
  ): O {
    const made = codec.decode(codec.encode(input));
    made.id = old.id;
    made.meta = this.#nextMeta(old.meta, version);
    table.set(made.id, made);
    this.#tell("update", kind, made.id, nameOf(made));
    return made;
  }

  #remove<O extends Stored>(kind: string, table: Map<string, O>, ref: string | undefined): O {
    const object = find(kind, table, ref);
    table.delete(object.id);
    this.#tell("remove", kind, object.id, nameOf(object));
    return object;
  }

  #runTasks(service: Service): void {
    for (const task of this.tasks.values()) {
      if (task.serviceId === service.id) this.tasks.delete(task.id);
    }
    const [nodeId = ""] = this.nodes.keys();
    for (let slot = 1; slot <= desiredReplicas(service); slot += 1) {
      const id = newId(this.#random);
      const input = {
        id,
        serviceId: service.id,
        slot,
        nodeId,
        spec: service.spec?.task ?? null,
        meta: this.#nextMeta(null, undefined),
        serviceAnnotations: service.spec?.annotations ?? null,
      };
      const status = { state: "RUNNING", timestamp: toTimestamp(this.#clock.now()) } as const;
      this.tasks.set(id, aTask({ ...input, status }));
    }
  }

  #nextMeta(old: Meta | null, expected: Version | VersionInput | null | undefined): Meta {
    if (old !== null && Number(expected?.index) !== old.version?.index) {
      throw new ClusterError("OUT_OF_DATE", "update out of sequence");
    }
    this.#index += 1;
    const now = toTimestamp(this.#clock.now());
    return { version: { index: this.#index }, createdAt: old?.createdAt ?? now, updatedAt: now };
  }

  #tell(action: string, object: string, id: string, name: string): void {
    const time = toTimestamp(this.#clock.now());
    for (const queue of this.#watchers) {
      queue.push({ action, object, id, attributes: { name }, time });
    }
  }
}

async function noVolume({ ref }: { readonly ref?: string }): Promise<never> {
  throw new ClusterError("NOT_FOUND", `no node has a volume ${ref}`);
}

function nameOf(object: Stored): string {
  const annotations =
    object.spec && "annotations" in object.spec ? object.spec.annotations : undefined;
  return annotations?.name ?? "";
}

function find<O extends Stored>(
  kind: string,
  table: ReadonlyMap<string, O>,
  ref: string | undefined,
  name: (object: O) => string = nameOf,
): O {
  const all = [...table.values()];
  const found =
    table.get(ref ?? "") ??
    all.find((object) => name(object) === ref) ??
    all.find((object) => object.id.startsWith(ref ?? "\0"));
  if (found === undefined) throw new ClusterError("NOT_FOUND", `${kind} ${ref} is not there`);
  return found;
}

function listed<O extends Stored>(
  table: ReadonlyMap<string, O>,
  filters: ListFiltersInput | null | undefined,
): O[] {
  return [...table.values()].filter((object) => {
    const annotations =
      object.spec && "annotations" in object.spec ? object.spec.annotations : undefined;
    return matches(filters, object, nameOf(object), annotations);
  });
}

function matches(
  filters: ListFiltersInput | null | undefined,
  object: Stored,
  name: string,
  annotations: Annotations | null | undefined,
): boolean {
  return (
    anyOf(filters?.idPrefixes, (prefix) => object.id.startsWith(prefix)) &&
    anyOf(filters?.namePrefixes, (prefix) => name.startsWith(prefix)) &&
    anyOf(filters?.names, (wanted) => name === wanted) &&
    matchesLabels(annotations?.labels ?? {}, filters?.labels ?? [])
  );
}

function anyOf<T>(wanted: readonly T[] | undefined, matches: (value: T) => boolean): boolean {
  return wanted === undefined || wanted.length === 0 || wanted.some(matches);
}

async function noReleases(): Promise<never> {
  throw new ClusterError("UNIMPLEMENTED", "this cluster makes no releases");
}
