import type {
  ContainerConfig,
  ContainerLimits,
} from "../../../../src/model/containers/container-config.ts";
import { checkConfig, discardedLimits } from "../../../../src/worker/containers/check-config.ts";
import type { ContainerNetworks } from "../../../../src/worker/containers/container-networks.ts";
import { planPorts, sandboxRequest } from "../../../../src/worker/containers/launch-network.ts";
import { linkedEnv } from "../../../../src/worker/containers/links.ts";
import { planLaunch } from "../../../../src/worker/containers/plan-launch.ts";
import { resolveConfig } from "../../../../src/worker/containers/resolve-config.ts";
import type { RunState } from "../../../../src/worker/containers/standalone-record.ts";
import { aConfig, aRecord } from "../../../support/fakes/standalone-fixtures.ts";
import { accepted, having, partOf, refused, table } from "../../../support/tables.ts";

const mib = 2 ** 20;
const limited = (limits: Partial<ContainerLimits>) => ({
  limits: { ...aConfig().limits, ...limits },
});
const at = (ip: string, network = "back") => ({
  endpoints: [{ network, aliases: [], ip, mac: "" }],
});
const health = (ms: number) => ({
  test: ["NONE"],
  intervalMs: ms,
  timeoutMs: ms,
  retries: ms,
  startPeriodMs: ms,
  startIntervalMs: ms,
});
const all = {
  memoryBytes: 8 * mib,
  memoryReservationBytes: 7 * mib,
  memorySwapBytes: 9 * mib,
  nanoCpus: 1e9,
  cpuShares: 2,
  cpusetCpus: "0",
  cpusetMems: "0",
  pids: 5,
};

table(
  "a container on one CPU",
  (given: Partial<ContainerConfig>) => checkConfig(aConfig(given), 1),
  {
    "may have valid settings": [
      {
        ...at("10.0.0.2"),
        tmpfs: { "/t": "" },
        autoRemove: true,
        extraHosts: ["a:10.0.0.3"],
        capabilityAdd: ["NET_ADMIN"],
        healthcheck: { ...health(1), timeoutMs: 0 },
      },
      accepted,
    ],
    "may have all limits": [limited(all), accepted],
    "may reserve memory without a limit": [limited({ memoryReservationBytes: 8 * mib }), accepted],
    "may have unlimited swap": [limited({ ...all, memorySwapBytes: -1 }), accepted],
    "may have a quota": [limited({ cpuPeriodUs: 1_000, cpuQuotaUs: 1_000 }), accepted],
    "may limit its retries": [{ restart: { name: "on-failure", retriesMax: 2 } }, accepted],
    "may use the host's network": [{ ...at(""), networkMode: "host" }, accepted],
    "has no address there": [{ ...at("10.0.0.2"), networkMode: "host" }, refused(/fixed address/)],
    "has no wrong address": [at("x"), refused(/invalid IPv4/)],
    "has no less swap than memory": [
      limited({ ...all, memorySwapBytes: mib }),
      refused(/memoryswap limit/),
    ],
    "has no period beside CPUs": [
      limited({ nanoCpus: 1, cpuPeriodUs: 1_000 }),
      refused(/Conflicting/),
    ],
    "has no period above a second": [limited({ cpuPeriodUs: 1_000_001 }), refused(/cfs period/)],
    "has no backward range": [limited({ cpusetCpus: "1-0" }), refused(/write it as/)],
    "has no second CPU": [limited({ cpusetCpus: "1" }), refused(/available: 0$/)],
  },
);

type Kernel = Parameters<typeof discardedLimits>[1];
const bare: Partial<Kernel> = { lackingControllers: ["memory", "cpu", "cpuset", "pids"] };
const swappy = { hostOptions: { swappiness: 1 } };

table(
  "a kernel discards",
  ([given, host]: [Partial<ContainerConfig>, Partial<Kernel>]) =>
    discardedLimits(aConfig(given), {
      swapLimit: false,
      cgroupVersion: "v1",
      lackingControllers: [],
      ...host,
    })
      .map((text) => /support (.*) capabilities/.exec(text)?.[1])
      .join(),
  {
    "nothing that is not asked for": [[{}, bare], ""],
    "limits without a controller": [
      [limited({ memoryBytes: 1, nanoCpus: 1, cpusetCpus: "0", pids: 1 }), bare],
      "memory limit,cpu limit,cpuset limit,pids limit",
    ],
    "their other settings": [
      [limited({ memoryReservationBytes: 1, cpuQuotaUs: 1, cpusetMems: "0" }), bare],
      "memory limit,cpu limit,cpuset limit",
    ],
    shares: [[limited({ cpuShares: 2 }), bare], "cpu limit"],
    "a limit of swap": [[limited(all), {}], "swap limit"],
    "none that it supports": [[{ ...limited(all), ...swappy }, { swapLimit: true }], ""],
    "no unlimited swap": [[limited({ ...all, memorySwapBytes: -1 }), {}], ""],
    "swappiness with cgroup v2": [[swappy, { cgroupVersion: "v2" }], "memory swappiness"],
    "swappiness without a controller": [[swappy, bare], "memory swappiness"],
  },
);

const passed: Partial<ContainerConfig> = {
  init: true,
  oomScoreAdj: 5,
  stopSignal: "SIGINT",
  noNewPrivileges: true,
  privileged: true,
  devices: [],
  hostNamespaces: ["pid"],
  ...swappy,
  shmBytes: 9,
};

table(
  "the launch of a container",
  (given: Partial<ContainerConfig>) =>
    planLaunch({
      record: aRecord(given),
      layerPaths: [],
      mounts: [],
      network: partOf({ isHost: given.networkMode === "host" }),
    }),
  {
    "grants nothing unasked": [
      {},
      having({
        init: false,
        privileged: undefined,
        hostNetwork: undefined,
        noNewPrivileges: undefined,
        hasBuiltinSeccomp: undefined,
        shmBytes: undefined,
        oomScoreAdj: undefined,
      }),
    ],
    "passes its settings on": [passed, having(passed)],
    "has its limits and folder": [
      { ...limited(all), workingDir: "/w" },
      having({ resources: all, cwd: "/w" }),
    ],
    "has the host's network": [{ networkMode: "host" }, having({ hostNetwork: true })],
    "overrides the daemon's defaults": [
      { securityOptions: ["no-new-privileges=false", "seccomp=builtin"] },
      having({ noNewPrivileges: false, hasBuiltinSeccomp: true }),
    ],
    "drops empty options of a tmpfs": [
      { tmpfs: { "/t": "rw,,exec" } },
      having({ mounts: [{ options: ["exec"] }] }),
    ],
  },
);

const ofImage = {
  workingDir: "/image",
  user: "image",
  stopSignal: "SIGHUP",
  healthcheck: health(7),
};
const own = {
  workingDir: "/own",
  user: "own",
  stopSignal: "SIGINT",
  healthcheck: health(3),
  hostname: "own",
};

table(
  "beside its image, a container",
  (given: Partial<ContainerConfig>) =>
    resolveConfig(
      aConfig({ hostname: "", ...given }),
      partOf({ ...ofImage, entrypoint: [], cmd: ["sh"], env: [], volumes: [], exposedPorts: [] }),
      "id",
    ),
  {
    "keeps its own settings": [own, having(own)],
    "inherits the others": [{ healthcheck: health(0) }, having({ ...ofImage, hostname: "id" })],
    "has no name on the host's network": [{ networkMode: "host" }, having({ hostname: "" })],
    "has none in the host's UTS namespace": [{ hostNamespaces: ["uts"] }, having({ hostname: "" })],
  },
);

const bridged = (network: string) =>
  partOf<ContainerNetworks>({ inspect: () => [partOf({ network, ip: "172.17.0.2" })] });
const links = [
  { name: "db", alias: "my-db", target: { id: "db", hostname: "h" } },
  { name: "gone", alias: "gone" },
];

table(
  "the names of a sandbox",
  ([given, network = "bridge"]: [Partial<ContainerConfig>, string?]) =>
    sandboxRequest({ ...aRecord(given), id: "id", endpoints: [] }, bridged(network)),
  {
    "have a chosen hostname": [[{ hostname: "a" }], having({ hostname: "a", hostnames: ["a"] })],
    "have its domain": [
      [{ hostname: "a", domainname: "test" }],
      having({ hostname: "a.test", hostnames: ["a", "a.test"] }),
    ],
    "lack the default": [[{ hostname: "id" }], having({ hostnames: [] })],
    "lack an empty one": [[{ hostname: "" }], having({ hostnames: [] })],
    "lack that of the host": [
      [{ hostname: "a", hostNamespaces: ["uts"] }],
      having({ hostnames: [] }),
    ],
    "have links": [[{ links }], having({ extraHosts: ["my-db h db:172.17.0.2"] })],
    "lack links on other networks": [[{ links }, "back"], having({ extraHosts: [] })],
  },
);

table(
  "the variables of a link",
  ([network, run]: [string, Partial<RunState>]) => {
    const recordOf = () =>
      aRecord(
        { exposedPorts: ["90/tcp", "53/udp", "80/tcp", "54/udp"], env: ["A=1", "B=2", "HOME=/"] },
        run,
      );
    return linkedEnv(aRecord({ links, env: ["MY_DB_ENV_B=own"] }), {
      networks: bridged(network),
      recordOf,
    }).filter((text) => /DB_(PORT=|ENV)/.test(text));
  },
  {
    "have the lowest TCP port, and override nothing": [
      ["bridge", {}],
      ["MY_DB_PORT=tcp://172.17.0.2:80", "MY_DB_ENV_A=1"],
    ],
    "need the default network": [["back", { phase: "running" }], refused(/default network/)],
    "need a running target": [["back", {}], refused(/non running/)],
  },
);

table(
  "a container in a sandbox",
  (given: Partial<ContainerConfig>) =>
    planLaunch({
      record: aRecord(given),
      layerPaths: [],
      mounts: [],
      network: partOf({ namespacePath: "/ns" }),
    }),
  {
    "joins its namespace": [{}, having({ networkNamespacePath: "/ns" })],
    "may set network sysctls, and gets no others": [
      { sysctls: { "net.core.somaxconn": "9" } },
      having({ sysctls: { "net.core.somaxconn": "9", "kernel.domainname": undefined } }),
    ],
  },
);

table(
  "--publish-all beside a binding of port 80",
  (exposedPorts: string[]) =>
    planPorts(
      aConfig({
        publishAllPorts: true,
        exposedPorts,
        portBindings: [{ containerPort: 80, protocol: "tcp", hostIp: "", hostPort: 8080 }],
      }),
    ),
  {
    "adds only the other ports": [
      ["80/tcp", "81/tcp"],
      having([{ hostPort: 8080 }, { containerPort: 81, hostPort: 0 }]),
    ],
  },
);

table(
  "a setting that neither container nor image has",
  (blank: Partial<typeof ofImage>) =>
    resolveConfig(
      aConfig(blank),
      partOf({
        ...ofImage,
        ...blank,
        entrypoint: [],
        cmd: ["sh"],
        env: [],
        volumes: [],
        exposedPorts: [],
      }),
      "id",
    ),
  {
    "stays empty": [
      { user: "", workingDir: "", stopSignal: "" },
      having({ user: "", workingDir: "", stopSignal: "" }),
    ],
    "stays zero in a health check": [
      { healthcheck: health(0) },
      having({ healthcheck: health(0) }),
    ],
  },
);
