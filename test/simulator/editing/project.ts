import { type Random, randomInteger } from "../../../src/base/random.ts";
import { badPrograms, failsRequests, programOf } from "../cluster/programs.ts";

/** What the simulated user has written about one service. */
export interface ProjectService {
  readonly name: string;
  /** Its name chooses the program, and "ok" works. */
  readonly image: string;
  readonly replicas: number;
  /** The key of the volume at /data; "" for none. */
  readonly volume: string;
  readonly isReadOnly: boolean;
  readonly constraint: string;
  readonly isOnePerNode: boolean;
  /** It has a route, and visitors. */
  readonly isRouted: boolean;
  /** It waits for the service before it in the project. */
  readonly dependsOnPrevious: boolean;
}

export type Project = readonly ProjectService[];

export const stack = "shop";
export const workers = ["w1", "w2", "w3"];
export const monitorMs = 1_000;
/** A service with this image reserves more memory than any node has. */
export const hugeImage = "huge:1";
export const badImages = [hugeImage, ...badPrograms.map((name) => `${name}:1`)];

/** A full name in the cluster. */
export const scoped = (name: string): string => `${stack}_${name}`;

const serviceNames = ["app", "db", "postgres", "web", "worker"];
const volumeKeys = ["data", "files", "pgdata", "uploads"];
const servicesMax = 3;
const plain = {
  image: "ok:1",
  replicas: 1,
  isReadOnly: false,
  constraint: "",
  isOnePerNode: false,
  isRouted: false,
  dependsOnPrevious: false,
};

export const firstProject: Project = [
  { ...plain, name: "db", volume: "data" },
  { ...plain, name: "web", volume: "uploads", isRouted: true },
];

/** The first project with a worker, for which the site waits. */
export function withWorker(workerImage: string, siteImage: string): Project {
  const worker = { ...plain, name: "worker", volume: "", image: workerImage };
  return firstProject.flatMap((one) =>
    one.isRouted ? [worker, { ...one, image: siteImage, dependsOnPrevious: true }] : one,
  );
}

/** The choices that an edit may use. */
interface Choices {
  readonly project: Project;
  readonly one: ProjectService;
  /** The same as `one` only if the project has no other. */
  readonly other: ProjectService;
  readonly freeName: string;
  readonly freeVolume: string;
  readonly random: Random;
  /** The project with changes of `one` and `other`. */
  change(one: Partial<ProjectService>, other?: Partial<ProjectService>): Project;
}

const edits = {
  "rename a service": ({ change, freeName }) => change({ name: freeName }),
  "rename a volume": ({ change, freeVolume }) => change({ volume: freeVolume }),
  "hand a volume over": ({ change, one }) => change({ volume: "" }, { volume: one.volume }),
  "swap mounts": ({ change, one, other }) =>
    change({ volume: other.volume }, { volume: one.volume }),
  "share a volume": ({ change, other, random }) =>
    change({ volume: other.volume, isReadOnly: random.float() < 0.7 }),
  "swap reader and writer": ({ change, one }) =>
    change({ isReadOnly: !one.isReadOnly }, { isReadOnly: one.isReadOnly }),
  add: ({ project, freeName, freeVolume }) =>
    [...project, { ...plain, name: freeName, volume: freeVolume }].slice(-servicesMax),
  remove: ({ project, one, other }) =>
    project.filter((service) => service !== one || one === other),
  scale: ({ change, one, random }) =>
    change({ replicas: one.replicas === 1 ? pick(random, [0, 2, 2, 3]) : 1 }),
  spread: ({ change, one }) =>
    change({ replicas: one.isOnePerNode ? 1 : 2, isOnePerNode: !one.isOnePerNode }),
  constrain: ({ change, one, random }) =>
    change({
      constraint: one.constraint
        ? ""
        : `node.hostname${pick(random, ["==", "!="])}${pick(random, workers)}`,
    }),
  depend: ({ change, one }) => change({ dependsOnPrevious: !one.dependsOnPrevious }),
  "new image": ({ change, random }) => change({ image: `ok:${randomInteger(random, 2, 999)}` }),
  "bad image": ({ change, one, random }) => {
    const image = pick(random, badImages);
    // Only a route makes these faults count.
    const needsRoute = programOf(image).fault === "exits" || failsRequests(programOf(image));
    return change({ image, isRouted: one.isRouted || needsRoute });
  },
} satisfies Record<string, (choices: Choices) => Project>;

export type Edit = keyof typeof edits;
export const editNames = Object.keys(edits) as Edit[];

export function edited(project: Project, edit: Edit, random: Random): Project {
  const one = pick(random, project);
  const other =
    project.length === 1
      ? one
      : pick(
          random,
          project.filter((service) => service !== one),
        );
  const free = (all: readonly string[], key: "name" | "volume") =>
    pick(
      random,
      all.filter((value) => project.every((service) => service[key] !== value)),
    );
  return edits[edit]({
    ...{ project, one, other, random },
    freeName: free(serviceNames, "name"),
    freeVolume: free(volumeKeys, "volume"),
    change: (ofOne, ofOther) =>
      project.map((service) => ({
        ...service,
        ...(service === other && ofOther),
        ...(service === one && ofOne),
      })),
  });
}

/** The project with one replica of each service, and nothing that could keep it from running. */
export function simplified(project: Project): Project {
  return project.map(({ name, image, volume, isReadOnly, isRouted }) => ({
    ...plain,
    isRouted,
    name,
    image,
    volume,
    isReadOnly,
  }));
}

export function composeText(project: Project): string {
  const services = project.map((service, at) => [
    service.name,
    composeService(service, project[at - 1]),
  ]);
  const volumes = project.filter(({ volume }) => volume).map(({ volume }) => [volume, {}]);
  return JSON.stringify({
    services: Object.fromEntries(services),
    volumes: Object.fromEntries(volumes),
  });
}

/** One line for the report of a failure. */
export function describeProject(project: Project): string {
  const words = (one: ProjectService) => [
    `${one.name}×${one.replicas}`,
    one.image,
    one.volume,
    one.isReadOnly && "ro",
    one.constraint,
    one.isOnePerNode && "one-per-node",
    one.isRouted && "routed",
    one.dependsOnPrevious && "waits",
  ];
  return project.map((one) => words(one).filter(Boolean).join(" ")).join("; ");
}

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[Math.floor(random.float() * items.length)] as T;
}

function composeService(service: ProjectService, previous: ProjectService | undefined): object {
  const { image, replicas, volume, isReadOnly, constraint, isOnePerNode } = service;
  const condition = previous?.volume ? "service_healthy" : "service_started";
  return {
    image,
    stop_grace_period: "20s",
    ...(programOf(image).fault === "exits" && { restart: "on-failure" }),
    ...(volume && { volumes: [`${volume}:/data${isReadOnly ? ":ro" : ""}`] }),
    ...(previous &&
      service.dependsOnPrevious && {
        depends_on: { [previous.name]: { condition } },
      }),
    deploy: {
      replicas,
      update_config: { monitor: `${monitorMs}ms` },
      ...(service.isRouted && { labels: { "skep.routes": `${service.name}.test:80` } }),
      ...(image === hugeImage && { resources: { reservations: { memory: "999g" } } }),
      placement: {
        ...(constraint && { constraints: [constraint] }),
        ...(isOnePerNode && { max_replicas_per_node: 1 }),
      },
    },
  };
}
