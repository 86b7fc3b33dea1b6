// Which test files `make test` and `make test-full` run, and in which order. scripts/run-tests.mjs follows this plan.

export const targets = ["test", "test-full", "test-arm64"] as const;
export type Target = (typeof targets)[number];

/** The test files of one folder in test/. */
export interface Suite {
  readonly name: string;
  /** The target of make that runs its files, except for `mainAbilities`. */
  readonly target: Target;
  /** The number of processes that share its files. Without it, each file has its own process. */
  readonly processes?: number;
  /** The most of its processes that run at the same time, if fewer than its phase allows. */
  readonly lanes?: number;
  /** Its tests depend on how busy the machine is, so a failed process runs once more at the end, alone. */
  readonly repeated?: boolean;
}

/** Suites that run at the same time. Their processes start in this order, whenever one of the lanes is free. */
export interface Phase {
  readonly lanes: number;
  /** Further lanes open up to this number, one at a time, while the processors have time to spare. */
  readonly lanesMax?: number;
  readonly suites: readonly Suite[];
  /** Suites that use no real time. They start with this phase, and run on the processor time that all others leave. */
  readonly background?: readonly Suite[];
}

export const phases: readonly Phase[] = [
  {
    lanes: 3,
    suites: [
      { name: "unit", target: "test", processes: 2 },
      { name: "contract", target: "test", processes: 3, repeated: true },
    ],
    background: [{ name: "simulation", target: "test", processes: 4 }],
  },
  // Tests of real daemons wait for much of their time, so more of them run than the machine has cores.
  {
    lanes: 3,
    lanesMax: 7,
    suites: [
      { name: "app", target: "test-full", lanes: 2, repeated: true },
      { name: "integration", target: "test-full", repeated: true },
    ],
  },
  // The mutants keep two cores busy, and a test that times out on a busy machine would seem to detect one.
  {
    lanes: 1,
    suites: [{ name: "mutation", target: "test-full", repeated: true }],
    // This phase and the next leave the processors partly idle, so the seeds start here.
    background: [{ name: "seeds", target: "test-full", lanes: 1 }],
  },
  // Emulated machines miss Skep's default deadlines if they have to share the processor.
  { lanes: 1, suites: [{ name: "host", target: "test-full", repeated: true }] },
  { lanes: 1, suites: [{ name: "arm64", target: "test-arm64" }] },
];

/** The background suites of a phase, as a phase that uses both cores if it is the last to end. */
export function backgroundOf(phase: Phase): Phase {
  return { lanes: 2, suites: phase.background ?? [] };
}

export const suites = phases.flatMap((phase) => [...phase.suites, ...backgroundOf(phase).suites]);

/** The files of test/integration that `make test` runs. They may use only the group "test" of scripts/install-deps. */
export const mainAbilities = [
  "monitoring/alerts",
  "services/autoscale",
  "builds/build-in-swarm",
  "membership/cluster",
  "deploys/deploy",
  "networks/dns",
  "clients/docker-cli",
  "networks/encryption",
  "consensus/failover",
  "upgrades/features",
  "images/image-sharing",
  "monitoring/metrics",
  "services/names-and-updates",
  "images/registries",
  "membership/roles",
  "services/rolling-update",
  "routes/routes",
  "deploys/secrets-and-runs",
  "services/service-exec",
  "services/service-logs",
  "volumes/simulated-lives",
  "deploys/stack",
  "services/update-leader-lost",
  "backups/volume-backups",
  "volumes/volume-move",
];

/** Files of test/integration that take much longer than their size suggests. They start first, so that none ends alone. */
export const slowFiles = [
  "backups/volume-backups",
  "volumes/volume-faults",
  "networks/partial-failures",
  "hosts/power-cuts",
  "hosts/sick-disks",
  "monitoring/last-night",
  "hosts/package-npm",
  "hosts/node-add",
  "hosts/life",
  "deploys/expiring-copies",
  "access/cluster-context",
  "consensus/recovery",
  "services/rolling-update",
  "upgrades/released",
  "upgrades/upgrade-releases",
  "upgrades/upgrade-connections",
  "consensus/failover",
  "consensus/consensus-disk",
  "consensus/consensus-clock",
  "containers/field-effects",
  "clients/docker-cli/compatibility",
  "clients/docker-cli/current-cli",
  "clients/docker-api/docker-compose",
  "clients/docker-api/ansible",
  "upgrades/mixed-versions",
  "services/lost-requests",
  "hosts/package-debian",
  "backups/scheduled-backups",
  "networks/host-routes",
  "clients/docker-api/docker-py",
  "clients/docker-api/dockerode",
];

/** The files and folders of test/unit that `npm run check` leaves to `make test`. They take over half of the suite's time. */
export const slowUnitTests = [
  "base/big-map.test",
  "ca/ca-server.test",
  "ca/signer.test",
  "project/files.test",
  "cli/convergence.test",
  "cli/definitions.test",
  "cli/flags/bad-flags.test",
  "daemon/dockerd-options.test",
  "daemon/key-vault.test",
  "file-versions/updates.test",
  "fuzz.test",
  "image/image-store.test",
  "image/outlines.test",
  "manager/allocator/allocator-loop.test",
  "manager/allocator/large-swarm.test",
  "manager/dispatcher/message-parts.test",
  "manager/judging/judged-updates.test",
  "manager/orchestrator/handover.test",
  "manager/orchestrator/preparation.test",
  "manager/orchestrator/reconcile-service.property.test",
  "manager/orchestrator/reconcilers.property.test",
  "manager/problems/failures.test",
  "manager/recovery/take-over.test",
  "manager/releases/",
  "manager/volumes/homes.test",
  "manager/volumes/transfers.test",
  "raft/storage/",
  "rest/limits.test",
  "rpc/held-links.test",
  "rpc/recheck.test",
  "rpc/request-limits.test",
  "runtime/record-exit.test",
  "store/reconcile-loop.test",
  "store/snapshot.test",
  "support/linearizability.test",
  "worker/volumes/volumes.test",
];

/** A compiled test file. */
export interface TestFile {
  /** Relative to dist/test, such as "integration/membership/cluster.test.js". */
  readonly path: string;
  readonly bytes: number;
}

/** The files for one process. */
export interface Job {
  readonly suite: Suite;
  readonly paths: readonly string[];
}

/** Throws for a file outside all suites, which would otherwise never run. */
export function suiteOf(path: string): Suite {
  const suite = suites.find(({ name }) => path.startsWith(`${name}/`));
  if (suite !== undefined) return suite;
  const names = suites.map(({ name }) => name).join(", ");
  throw new Error(`test/${path} is in no suite; move it into one of the folders ${names}`);
}

export function targetOf(path: string): Target {
  return mainAbilities.map(integrationFile).includes(path) ? "test" : suiteOf(path).target;
}

/** The files of the named targets and suites, or all files if there are no names. "quick" names most unit tests. */
export function chooseFiles(files: readonly TestFile[], names: readonly string[]): TestFile[] {
  return files.filter(({ path }) => {
    const own = [suiteOf(path).name, targetOf(path), ...(isQuick(path) ? ["quick"] : [])];
    return names.length === 0 || own.some((name) => names.includes(name));
  });
}

/** The processes of a phase, in the order in which they start. Within a suite, the longest come first. */
export function planJobs(phase: Phase, files: readonly TestFile[]): Job[] {
  const slow = slowFiles.map(integrationFile).toReversed();
  const sorted = files
    .toSorted((a, b) => slow.indexOf(b.path) - slow.indexOf(a.path) || b.bytes - a.bytes)
    .map(({ path }) => path);
  return phase.suites.flatMap((suite) => {
    const own = sorted.filter((path) => suiteOf(path) === suite);
    const count = Math.min(suite.processes ?? own.length, own.length);
    return Array.from({ length: count }, (_, first) => ({
      suite,
      paths: own.filter((_path, at) => at % count === first),
    }));
  });
}

/** The first waiting job whose suite has a free lane. */
export function nextJob(waiting: readonly Job[], running: readonly Job[]): Job | undefined {
  return waiting.find(
    ({ suite }) => running.filter((job) => job.suite === suite).length !== suite.lanes,
  );
}

/** `spareShare` is the part of the processors' time that was idle or of low priority since a process last started. */
export function hasFreeLane(phase: Phase, running: number, spareShare: number): boolean {
  return running < (spareShare > 0.05 ? (phase.lanesMax ?? phase.lanes) : phase.lanes);
}

function isQuick(path: string): boolean {
  return path.startsWith("unit/") && !slowUnitTests.some((slow) => path.startsWith(`unit/${slow}`));
}

function integrationFile(name: string): string {
  return `integration/${name}.test.js`;
}
