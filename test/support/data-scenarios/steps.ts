import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import { seededRandom } from "../seeded-random.ts";
import {
  type Edit,
  type Hostname,
  hostnames,
  paths,
  type ServiceName,
  sources,
  stack,
} from "./project.ts";

/** After an "outage" the host returns only when the cluster has given its tasks up. */
export const faultKinds = ["crash", "daemon", "power", "leader", "outage"] as const;

export interface Fault {
  readonly kind: (typeof faultKinds)[number];
  readonly host: Hostname;
  /** From the start of its step. */
  readonly afterMs: number;
}

/** One event of a scenario. Each makes sense after any others, so that a scenario can be shortened. */
export interface Step {
  /** Deploys the project with these edits. They are dropped if that fails. */
  readonly edits?: readonly Edit[];
  readonly failing?: ServiceName;
  /** Adds `-V` to the deploy. */
  readonly renews?: boolean;
  /** Command lines of `skep`. VOLUME stands for some volume that is in use. */
  readonly commands?: readonly string[];
  /** Backs up some volume that is in use, and restores it a moment later. */
  readonly restores?: boolean;
  readonly fault?: Fault;
  /** If Skep says that data is left behind or set aside, the user runs the command that it names. */
  readonly regrets?: boolean;
  /** For examples: the step must succeed, and no warning excuses a missing marker. */
  readonly keepsAll?: boolean;
}

// Two scenarios in three mostly repeat a few edits, because these would seldom meet by chance.
const editsOfData = (source: string): Edit[] => [
  ...["", "anonymous", source, source].map(
    (one): Edit => ({ service: "app", mounts: { "/data": one } }),
  ),
  ...["", source].map((one): Edit => ({ service: "side", mounts: { "/data": one } })),
  { service: "job" },
];
const editsOfFiles: readonly Edit[] = [
  ...[1, 2, 3].map((filesVersion) => ({ filesVersion })),
  ...(["app", "side"] as const).flatMap((service): Edit[] => [
    { service, mounts: { "/data": "./conf" } },
    { service, mounts: { "/app/app.conf": "./app.conf" }, changesFiles: false },
    { service, mounts: { "/app/app.conf": "./conf/app.conf" }, changesFiles: false },
    { service, changesFiles: true },
  ]),
];

/** The first deploy of a project, and further steps up to `length`. */
export function drawScenario(seed: number, length: number): Step[] {
  const random = seededRandom(seed);
  const favourites = pick(random, [
    [],
    editsOfData(pick(random, sources["/data"].slice(3))),
    editsOfFiles,
  ]);
  const first: Edit[] = [
    { service: "app" },
    ...drawEdits(random, favourites, randomInteger(random, 1, 5)),
  ];
  return [
    { edits: first },
    ...Array.from({ length: length - 1 }, () => drawStep(random, favourites)),
  ];
}

/** Leaves out steps and parts of them for as long as the scenario still fails. */
export async function shrink(
  scenario: readonly Step[],
  fails: (scenario: readonly Step[]) => Promise<boolean>,
): Promise<readonly Step[]> {
  for (const shorter of scenario
    .flatMap((step, at) => simpler(step).map((steps) => scenario.toSpliced(at, 1, ...steps)))
    .toSorted((a, b) => a.length - b.length)) {
    if (await fails(shorter)) return await shrink(shorter, fails);
  }
  return scenario;
}

function simpler(step: Step): Step[][] {
  const { edits = [] } = step;
  const parts = ["fault", "failing", "renews", "regrets"].filter((key) => key in step);
  return [
    [],
    ...parts.map((part) => [
      Object.fromEntries(Object.entries(step).filter(([key]) => key !== part)),
    ]),
    ...edits.map((_, at) => [{ ...step, edits: edits.toSpliced(at, 1) }]),
  ];
}

function drawStep(random: Random, favourites: readonly Edit[]): Step {
  const chance = (share: number) => random.float() < share;
  const host = pick(random, hostnames);
  if (chance(0.2)) return { fault: { kind: pick(random, faultKinds), host, afterMs: 0 } };
  const kind = pick(random, faultKinds.slice(0, -1));
  const common = {
    ...(chance(0.2) && { fault: { kind, host, afterMs: randomInteger(random, 0, 1_500) } }),
    ...(chance(0.4) && { regrets: true }),
  };
  if (chance(0.1)) return { restores: true, ...common };
  if (chance(0.4)) return { commands: drawCommands(random), ...common };
  return {
    edits: drawEdits(random, favourites, randomInteger(random, 1, 3)),
    ...(chance(0.2) && { failing: pick(random, ["app", "app", "side", "job"] as const) }),
    ...(chance(0.07) && { renews: true }),
    ...common,
  };
}

function drawCommands(random: Random): string[] {
  const host = pick(random, hostnames);
  const service = `${stack}_${pick(random, ["app", "app", "side"])}`;
  return pick(random, [
    [`stack rollback ${stack}`],
    [`stack rm ${stack}`],
    [`stack stop ${stack}`, `stack start ${stack}`],
    [`service rm ${service}`],
    [`service update -d --force ${service}`],
    [`service scale -d ${service}=${randomInteger(random, 0, 3)}`],
    [`service rebalance -d ${service}`],
    [`node update --availability drain ${host}`, `node update --availability active ${host}`],
    [`volume move -d VOLUME ${host}`],
    ["volume prune --cluster --force"],
    ["volume prune --all --cluster --force"],
    [`service rollback -d ${service}`],
    ["volume rm --cluster VOLUME"],
    [`env set -p ${stack} --wait-timeout 30s STAMP=${randomInteger(random, 1, 9)}`],
  ]);
}

function drawEdits(random: Random, favourites: readonly Edit[], count: number): Edit[] {
  return Array.from({ length: count }, (): Edit => {
    if (favourites.length > 0 && random.float() < 0.6) return pick(random, favourites);
    const service = pick(random, ["app", "app", "app", "app", "side", "side", "agent"] as const);
    const path = random.float() < 0.4 ? "/data" : pick(random, paths);
    // A global service has other data on each node, so it shares none with the others.
    const own = path.startsWith("/app") ? ["", "./app.conf"] : ["", "anonymous", "local"];
    const source = pick<string>(random, service === "agent" ? own : sources[path]);
    if (random.float() < 0.5 && (service !== "agent" || !/sub$|sqlite/.test(path)))
      return { service, mounts: { [path]: source } };
    return pick<Edit>(random, [
      { service, image: pick(random, ["plain", "volume"] as const) },
      { service, replicas: pick(random, [1, 2]) },
      { service, node: pick(random, ["", ...hostnames] as const) },
      { service, writes: pick(random, ["at the start", "all the time", "never"] as const) },
      { service, isRenamed: random.float() < 0.7 },
      { service, onlyReads: random.float() < 0.7 },
      { service, changesFiles: random.float() < 0.3 },
      { service: pick(random, ["side", "agent", "job"] as const), isPresent: false },
      { service: "job" },
      { filesVersion: randomInteger(random, 1, 4) },
      { filesVersion: randomInteger(random, 1, 4) },
    ]);
  });
}

function pick<T>(random: Random, items: readonly T[]): T {
  return must(items[Math.floor(random.float() * items.length)], "an item");
}
