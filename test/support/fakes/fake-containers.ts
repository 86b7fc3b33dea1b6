import { PassThrough, type Readable } from "node:stream";
import type { Clock } from "../../../src/base/clock.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import type {
  ContainerData,
  ContainerStatsData,
  LocalContainers,
  StdioSession,
} from "../../../src/rest/backend/containers.ts";

/** The containers of one node in memory, kept in `containers`. Calls that change something are added to `calls`. */
export function fakeContainers(
  containers: ContainerData[],
  calls: string[],
  clock: Clock,
): LocalContainers {
  const change = (id: string, changes: Partial<ContainerData>) => {
    const at = containers.findIndex((container) => container.id === id);
    const container = containers[at];
    if (container === undefined) throw new ClusterError("NOT_FOUND", `no container ${id}`);
    containers[at] = { ...container, ...changes };
  };
  return {
    list: async () => containers,
    logs: async function* () {
      yield [
        {
          atMs: 1_700_000_000_123,
          nanos: 123_456_789,
          stream: "stdout",
          data: Buffer.from("hello\n"),
        },
        { atMs: 1_700_000_001_000, nanos: 0, stream: "stderr", data: Buffer.from("oops\n") },
      ];
    },
    top: async () => ({ titles: ["PID", "CMD"], processes: [["42", "sleep 1000"]] }),
    stats: async () => sampleStats(clock.now()),
    create: async (name, { image }) => {
      const id = `${containers.length}`.padEnd(64, "a");
      const made = { ...aContainer(clock.now()), id, name, image, isTask: false, pid: 0 };
      containers.push({ ...made, state: "created" });
      return { id, warnings: [] };
    },
    start: async (id) => void calls.push(`start ${id}`),
    stop: async (id, { graceMs }) => void calls.push(`stop ${id} ${graceMs}`),
    restart: async (id, { graceMs }) => void calls.push(`restart ${id} ${graceMs}`),
    emit: () => {},
    kill: async (id, signal) => void calls.push(`kill ${id} ${signal}`),
    remove: async (id) => void calls.push(`remove ${id}`),
    pause: async (id) => change(id, { state: "paused" }),
    unpause: async (id) => change(id, { state: "running" }),
    rename: async (id, name) => change(id, { name }),
    update: async (id, { limits }) => {
      change(id, { memoryBytes: limits.memoryBytes ?? 0 });
      return [];
    },
    connect: async (id, { network }) => void calls.push(`connect ${id} ${network}`),
    disconnect: async (id, network) => void calls.push(`disconnect ${id} ${network}`),
    wait: async () => ({ exitCode: 7, error: "" }),
    exec: async (_, { args, stdin }) => echoSession(args, stdin),
    attach: async (_, { stdin }) => echoSession(["sleep", "1000"], stdin),
    resize: async (id, height, width) => void calls.push(`resize ${id} ${width}x${height}`),
    changes: async () => [{ kind: "added", path: "/new" }],
    writtenBytes: async () => 0,
    statPath: async (_, path) => {
      if (path !== "/etc/motd") {
        throw new ClusterError("NOT_FOUND", `Could not find the file ${path} in container`, {
          details: { missing: "file" },
        });
      }
      const times = { modifiedAtMs: 1_700_000_000_000 };
      return { name: "motd", sizeBytes: 5, mode: 0o100644, linkTarget: "", ...times };
    },
    readArchive: async (_, path) => textChunks(`tar of ${path}`),
    exportFiles: async () => textChunks("tar of all files"),
    writeArchive: async (id, path, archive) => {
      const parts: Buffer[] = [];
      for await (const part of archive) parts.push(part as Buffer);
      calls.push(`write ${id} ${path} ${Buffer.concat(parts)}`);
    },
  };
}

function sampleStats(nowMs: number): ContainerStatsData {
  return {
    readAtMs: nowMs,
    cpuTotalNanos: 2e9,
    cpuUserNanos: 1e9,
    cpuKernelNanos: 1e9,
    systemCpuNanos: 1e12,
    onlineCpus: 2,
    memoryUsageBytes: 3 << 20,
    memoryDetails: { inactive_file: 1 << 20 },
    cpuPeriods: 30,
    throttledPeriods: 20,
    throttledNanos: 1e9,
    memoryLimitBytes: 1 << 30,
    pids: 1,
    pidsLimit: 0,
    blockReadBytes: 4096,
    blockWriteBytes: 0,
    networks: [
      { name: "eth0", receivedBytes: 10, receivedPackets: 1, sentBytes: 20, sentPackets: 2 },
    ],
  };
}

async function* textChunks(text: string): AsyncGenerator<Uint8Array, void, void> {
  yield Buffer.from(text);
}

// A process that prints its arguments and repeats its input. Its exit code is 3.
function echoSession(args: readonly string[], stdin: Readable | undefined): StdioSession {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  stdout.write(`ran ${args.join(" ")}\n`);
  stderr.end("to stderr\n");
  if (stdin === undefined) stdout.end();
  else stdin.pipe(stdout);
  return {
    pid: 77,
    stdout,
    stderr,
    wait: async () => 3,
    resize: async () => {},
    close: () => stdout.destroy(),
  };
}

/** A running container of a task. */
export function aContainer(nowMs: number): ContainerData {
  return {
    id: "c0ffee".padEnd(64, "0"),
    name: "web.1.abc",
    image: "busybox:latest",
    imageId: `sha256:${"b".repeat(64)}`,
    args: ["sleep", "1000"],
    entrypoint: [],
    cmd: ["sleep", "1000"],
    env: ["A=1"],
    labels: { "com.docker.swarm.service.name": "web" },
    workingDir: "/",
    user: "",
    hostname: "c0ffee000000",
    tty: false,
    openStdin: false,
    readOnly: false,
    init: false,
    stopSignal: "",
    createdAtMs: nowMs - 70_000,
    state: "running",
    pid: 42,
    startedAtMs: nowMs - 65_000,
    finishedAtMs: 0,
    exitCode: 0,
    oomKilled: false,
    error: "",
    restartCount: 0,
    mounts: [],
    networks: [
      {
        networkId: "networkid1",
        networkName: "backend",
        endpointId: "endpoint1",
        address: "10.0.1.5/24",
        gateway: "10.0.1.1",
        macAddress: "02:42:0a:00:01:05",
        aliases: ["web"],
      },
    ],
    ports: [{ targetPort: 80, protocol: "tcp", publishedPort: 8080, hostAddress: "0.0.0.0" }],
    sandboxPath: "/run/netns/x",
    logPath: "",
    memoryBytes: 0,
    nanoCpus: 0,
    pidsLimit: 0,
    capabilityAdd: [],
    capabilityDrop: [],
    isTask: true,
  };
}
