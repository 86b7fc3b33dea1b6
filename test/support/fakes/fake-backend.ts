import { Readable } from "node:stream";
import { BoundedQueue } from "../../../src/base/async/bounded-queue.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import type { Random } from "../../../src/base/random.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { unknownLinkStatus } from "../../../src/client/connection/polled-status.ts";
import { emptyDiskReport } from "../../../src/model/disk-report.ts";
import type { ImageData } from "../../../src/model/images/image-config.ts";
import type { ContainerData } from "../../../src/rest/backend/containers.ts";
import type { HostReportData } from "../../../src/rest/backend/host-report.ts";
import type { LocalImages } from "../../../src/rest/backend/images.ts";
import type { SwarmStateData } from "../../../src/rest/backend/node-info.ts";
import type { Backend, LocalEvent, LocalNode } from "../../../src/rest/backend.ts";
import { layersSize } from "../../../src/rest/translate/images/image-sizes.ts";
import { FakeCluster } from "./fake-cluster.ts";
import { aContainer, fakeContainers } from "./fake-containers.ts";
import { FakeNetworkBackend } from "./fake-network-backend.ts";
import { withoutRepository } from "./fake-repository.ts";
import { FakeVolumes } from "./fake-volumes.ts";

/** A daemon in memory for tests of the REST server: a manager with one image and one running container. */
export class FakeBackend implements Backend {
  readonly cluster: FakeCluster;
  readonly node: LocalNode;
  swarm: SwarmStateData = {
    state: "active",
    manager: true,
    nodeId: "nodeabcdefghijklmnopqrstu",
    nodeAddress: "10.77.0.1",
    error: "",
    remoteManagers: [{ nodeId: "nodeabcdefghijklmnopqrstu", address: "10.77.0.1:2377" }],
  };
  /** Warnings that init and join add to their answers. */
  swarmWarnings: string[] = [];
  readonly images: ImageData[] = [anImage()];
  readonly containers: ContainerData[];
  /** Past events, which `events` returns if the request includes their time. */
  readonly pastEvents: LocalEvent[] = [];
  /** The result of `system doctor`. */
  hostReport: HostReportData = { checks: ["firewall"], problems: [] };
  /** The calls that change something, in order. */
  readonly calls: string[] = [];
  readonly #clock: Clock;

  constructor(deps: { clock: Clock; random: Random }) {
    this.#clock = deps.clock;
    this.cluster = new FakeCluster(deps);
    this.containers = [aContainer(deps.clock.now())];
    this.node = this.#makeNode();
  }

  #makeNode(): LocalNode {
    return {
      info: async () => fakeInfo,
      version: () => fakeVersion,
      examineHost: async () => this.hostReport,
      swarmState: () => this.swarm,
      linkStatus: () => unknownLinkStatus,
      initSwarm: async ({ advertiseAddress }) => {
        this.calls.push(`init ${advertiseAddress}`);
        this.swarm = {
          ...this.swarm,
          state: "active",
          manager: true,
          nodeId: "nodeabcdefghijklmnopqrstu",
        };
        return this.swarm.nodeId;
      },
      swarmWarnings: () => this.swarmWarnings,
      joinSwarm: async ({ remoteAddresses, joinToken }) => {
        this.calls.push(`join ${remoteAddresses.join(",")} ${joinToken}`);
        this.swarm = { ...this.swarm, state: "active", manager: false };
      },
      leaveSwarm: async (force) => {
        if (!force && this.swarm.manager) {
          throw new ClusterError("FAILED_PRECONDITION", "You are attempting to leave the swarm…");
        }
        this.swarm = { ...this.swarm, state: "inactive", manager: false, nodeId: "" };
      },
      backupSwarm: async ({ stale }) => {
        this.calls.push(`backup${stale ? " stale" : ""}`);
        return { key: "SKBAK-1-fake", chunks: chunksOf("sealed ", "bytes") };
      },
      restoreSwarm: async ({ key, advertiseAddress, listenAddress }, file) => {
        if (key !== "SKBAK-1-fake") {
          throw new ClusterError("INVALID_ARGUMENT", "the key is not this backup's");
        }
        const parts: Uint8Array[] = [];
        for await (const part of file) parts.push(part);
        const text = Buffer.concat(parts).toString();
        this.calls.push(`restore ${text} ${advertiseAddress} ${listenAddress}`);
        return { nodeId: "n1", clusterId: "c1", backupCreatedAt: "2026-01-02T03:04:05.000Z" };
      },
      claimNode: async () => "node1",
      reconnectSwarm: async ({ remoteAddresses }) => ({
        contacts: [],
        silent: remoteAddresses,
        isConnected: false,
      }),
      unlockSwarm: async (key) => {
        if (key !== "SWMKEY-1-right") throw new ClusterError("INVALID_ARGUMENT", "invalid key");
        this.swarm = { ...this.swarm, state: "active", manager: true };
      },
      repository: withoutRepository,
      unlockKey: async () => "SWMKEY-1-right",
      images: this.#makeImages(),
      runDiskCommand: async () => emptyDiskReport,
      projectArchives: {
        find: async (_, keys) => keys.map(() => ""),
        store: async () => "",
        compare: async () => [],
        read: async () => Readable.from([]),
      },
      swarmImages: {
        resolve: async () => undefined,
        has: () => false,
        release: async () => ({ kind: "free" }),
      },
      builder: {
        build: async () => anImage().id,
        cacheUsage: async () => ({ bytes: 0, createdMs: 0, lastUsedMs: 0, isInUse: false }),
        prune: async () => 0,
      },
      buildKit: {
        serveControl: async () => {},
        acceptSession: () => async () => {},
        withSession: async (sent) => sent,
        startTrace: () => ({ add: nothing, succeed: nothing, fail: nothing }),
      },
      buildSessions: { prepare: async () => async () => {}, serveForwarded: async () => {} },
      imageWriter: {
        push: async () => [],
        commit: async () => anImage(),
        import: async () => anImage(),
      },
      containers: fakeContainers(this.containers, this.calls, this.#clock),
      volumes: new FakeVolumes(),
      networks: new FakeNetworkBackend(),
      events: (sinceMs, signal) => this.#events(sinceMs, signal),
      prepareRelay: async () => () => Promise.reject(new Error("this node relays nothing")),
      prepareRun: async () => () => Promise.reject(new Error("this node runs no tasks")),
      execInTask: (taskId, options) => this.node.containers.exec(taskId, options),
      checkLogPattern: async () => {},
      serviceLogs: (request, signal) => this.#serviceLogs(request.serviceIds, signal),
    };
  }

  #makeImages(): LocalImages {
    const find = (reference: string) =>
      this.images.find(
        ({ id, repoTags }) =>
          id === reference ||
          id.startsWith(`sha256:${reference}`) ||
          repoTags.some((tag) => tag === reference || tag === `${reference}:latest`),
      );
    return {
      list: async () => this.images,
      measure: async () => ({ images: this.images, totalBytes: layersSize(this.images) }),
      find: async (reference) => find(reference.replace(/^docker\.io\/library\//, "")),
      history: async () => [
        {
          id: "sha256:1",
          createdAtMs: 1.7e12,
          createdBy: "COPY",
          tags: [],
          sizeBytes: 9,
          comment: "",
        },
      ],
      load: async (archive, onProgress) => {
        let bytes = 0;
        for await (const chunk of archive) bytes += (chunk as Buffer).length;
        onProgress({
          id: "layer",
          status: "Loading layer",
          currentBytes: bytes,
          totalBytes: bytes,
        });
        return this.images.map((image) => ({ ...image, archiveNames: image.repoTags }));
      },
      pull: async (reference, { onProgress }) => {
        if (reference.includes("away")) {
          throw new ClusterError("UNAVAILABLE", "cannot reach registry away");
        }
        if (reference.includes("missing")) {
          throw new ClusterError("NOT_FOUND", `manifest for ${reference} not found`);
        }
        onProgress({ id: "abc", status: "Downloading", currentBytes: 1, totalBytes: 2 });
        if (reference.includes("broken"))
          throw new ClusterError("UNAVAILABLE", "registry went away");
        onProgress({ id: "abc", status: "Pull complete" });
        const image = { ...anImage(), id: "sha256:feed", repoTags: [reference] };
        this.images.push(image);
        return image;
      },
      tag: async (reference, target) => void this.calls.push(`tag ${reference} ${target}`),
      remove: async (reference) => ({ untagged: [reference], deleted: ["sha256:gone"] }),
      save: async (references) => {
        const absent = references.find((reference) => find(reference) === undefined);
        if (absent !== undefined) throw new ClusterError("NOT_FOUND", `No such image: ${absent}`);
        return Readable.from([Buffer.from(`tar of ${references.join(",")}`)]);
      },
      login: async ({ username, serverAddress }) =>
        void this.calls.push(`login ${username} ${serverAddress}`),
      inspectRemote: async () => undefined,
      knownTraits: () => undefined,
      resolveDigest: async () => ({
        digest: `sha256:${"a".repeat(64)}`,
        mediaType: "application/vnd.docker.distribution.manifest.v2+json",
        sizeBytes: 428,
        platforms: [{ os: "linux", architecture: "amd64" }],
      }),
    };
  }

  async *#events(sinceMs: number | undefined, signal: AbortSignal): AsyncGenerator<LocalEvent> {
    if (sinceMs !== undefined) yield* this.pastEvents.filter(({ atMs }) => atMs >= sinceMs);
    const queue = new BoundedQueue<LocalEvent>({ itemsMax: 1, onFull: "refuse" });
    signal.addEventListener("abort", () => queue.close(), { once: true });
    if (signal.aborted) return;
    yield* queue;
  }

  async *#serviceLogs(serviceIds: readonly string[], signal: AbortSignal) {
    for (const task of this.cluster.tasks.values()) {
      if (signal.aborted || (serviceIds.length > 0 && !serviceIds.includes(task.serviceId)))
        continue;
      const data = Buffer.from(`hello from ${task.slot}\n`);
      yield {
        context: { serviceId: task.serviceId, nodeId: task.nodeId, taskId: task.id },
        lines: [{ atMs: 1_700_000_000_000, nanos: 5, stream: "stdout" as const, data }],
      };
    }
  }
}

function anImage(): ImageData {
  return {
    id: `sha256:${"b".repeat(64)}`,
    repoTags: ["busybox:latest"],
    repoDigests: [`busybox@sha256:${"d".repeat(64)}`],
    created: "2023-11-14T22:13:20Z",
    sizeBytes: 1_234_567,
    architecture: "amd64",
    os: "linux",
    config: {
      entrypoint: [],
      cmd: ["sh"],
      env: ["PATH=/bin"],
      workingDir: "/",
      user: "",
      labels: { a: "1" },
      exposedPorts: ["80/tcp"],
      volumes: [],
      stopSignal: "",
    },
    layers: [`sha256:${"c".repeat(64)}`],
    layerBytes: [1_234_567],
  };
}

const fakeVersion = {
  version: skepVersion,
  gitCommit: "abc1234",
  buildTime: "",
  nodeVersion: "v26.15.1",
  kernelVersion: "6.18.0",
  architecture: "amd64",
  os: "linux",
  components: [{ name: "runc", version: "1.1.5" }],
};

const fakeInfo = {
  id: "daemon1",
  hostname: "host1",
  operatingSystem: "Debian GNU/Linux 12",
  osVersion: "12",
  osType: "linux",
  architecture: "x86_64",
  kernelVersion: "6.18.0",
  cpus: 4,
  memoryBytes: 8 * 2 ** 30,
  dataRoot: "/var/lib/skep",
  storageDriver: "overlay2",
  loggingDriver: "json-file",
  cgroupDriver: "cgroupfs",
  cgroupVersion: "1" as const,
  defaultRuntime: "runc",
  runtimes: [{ name: "runc", path: "runc" }],
  labels: [],
  insecureRegistries: ["127.0.0.1:5000"],
  registryMirrors: [],
  httpProxy: "",
  httpsProxy: "",
  noProxy: "",
  debug: false,
  liveRestore: true,
  initBinary: "",
  warnings: [],
  genericResources: [],
};

async function* chunksOf(...texts: readonly string[]): AsyncGenerator<Uint8Array, void, void> {
  for (const text of texts) yield Buffer.from(text);
}

function nothing(): Uint8Array {
  return new Uint8Array();
}
