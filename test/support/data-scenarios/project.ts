export const stack = "shop";
export const hostnames = ["h1", "h2", "h3"] as const;
export type Hostname = (typeof hostnames)[number];

/** Stands for a folder of which each host has its own. Its subfolder "all" exists on every host. */
export const hostFolder = "/host";

/** What the user can mount at each path. "" is no mount, and "anonymous" is one without a source. */
export const sources = {
  "/data": [
    ...["", "", "anonymous", "one", "one", "two", "slots", "./empty", "./empty/sub", "./conf"],
    ...[`${hostFolder}/new`, `${hostFolder}/all`],
  ],
  "/more/sub": ["", "", "three", "./empty/sub"],
  "/more": ["", "anonymous", "two", "./empty", "./conf", `${hostFolder}/more`],
  "/app/app.conf": ["", "./app.conf", "./conf/app.conf"],
  "/app/db.sqlite3": ["", "./db.sqlite3"],
} as const;
export type Path = keyof typeof sources;
export const paths = Object.keys(sources) as Path[];

/** The VOLUME paths of each image. */
export const images = { plain: [], volume: ["/data"] } as const;

/** "job" runs before "app", with the same mount at /data. "agent" is global. */
export const serviceNames = ["app", "side", "agent", "job"] as const;
export type ServiceName = (typeof serviceNames)[number];

export const renamedSuffix = "-2";

export interface ProjectService {
  readonly isPresent: boolean;
  readonly image: keyof typeof images;
  readonly replicas: number;
  readonly node: Hostname | "";
  readonly writes: "at the start" | "all the time" | "never";
  /** Whether it writes to the project's files too, and not only beside them. */
  readonly changesFiles: boolean;
  /** For examples: it has /data of "app" by `volumes_from`, and waits until that runs. */
  readonly borrows?: boolean;
  /** Its key in the compose file ends with `renamedSuffix`. */
  readonly isRenamed?: boolean;
  /** It mounts a named volume at /data with ":ro". */
  readonly onlyReads?: boolean;
  readonly mounts: Readonly<Partial<Record<Path, string>>>;
}

export interface Project {
  readonly services: Readonly<Partial<Record<ServiceName, ProjectService>>>;
  /** The first line of each app.conf has it. */
  readonly filesVersion: number;
}

export type Edit =
  | ({ readonly service: ServiceName } & Partial<ProjectService>)
  | { readonly filesVersion: number };

/** What a container does. Its variable PROGRAM has this as JSON. */
export interface Program extends Pick<ProjectService, "writes" | "changesFiles" | "mounts"> {
  readonly filesVersion?: number;
}

export const emptyProject: Project = { services: {}, filesVersion: 1 };

/** The last argument of a container's command. */
export const scripts = {
  serves: "trap 'exit 0' TERM; sleep 99999 & wait",
  migrates: "mkdir -p /data; echo done > /data/migrated",
  fails: "exit 1",
};

const newService: ProjectService = {
  isPresent: true,
  image: "volume",
  replicas: 1,
  node: "",
  writes: "all the time",
  changesFiles: true,
  mounts: {},
};

export function edited(project: Project, edit: Edit): Project {
  if (!("service" in edit)) return { ...project, ...edit };
  const { service, mounts, ...rest } = edit;
  const before = project.services[service] ?? newService;
  const after = { ...before, isPresent: true, ...rest, mounts: { ...before.mounts, ...mounts } };
  return { ...project, services: { ...project.services, [service]: after } };
}

/** The files of the project. The service `failing` gets a program that ends with an error. */
export function filesOf(project: Project, failing?: ServiceName): Record<string, string> {
  const services = serviceNames.flatMap((name) => {
    const service = project.services[name];
    if (!service?.isPresent) return [];
    const fields = name === "job" ? jobFields(project) : serviceFields(project, name, service);
    const script = name === "job" ? scripts.migrates : scripts.serves;
    return [
      [
        service.isRenamed ? name + renamedSuffix : name,
        { ...fields, command: ["sh", "-c", name === failing ? scripts.fails : script] },
      ],
    ];
  });
  const volumes = {
    one: {},
    two: {},
    three: {},
    local: {},
    slots: { name: `${stack}_slot-{{.Task.Slot}}` },
  };
  const settings = `${firstLineOf(project.filesVersion)}\n`;
  return {
    "compose.yaml": JSON.stringify({
      name: stack,
      services: Object.fromEntries(services),
      volumes,
    }),
    "app.conf": settings,
    "conf/app.conf": settings,
    "db.sqlite3": "",
  };
}

export function firstLineOf(filesVersion: number): string {
  return `version=${filesVersion}`;
}

export function hasProjectFile(source: string): boolean {
  return source.endsWith("conf");
}

function jobFields({ services }: Project): object {
  const source = services.app?.mounts["/data"] ?? "";
  const volumes = ["", "anonymous", "slots"].includes(source) ? [] : [`${source}:/data`];
  return { image: "plain", restart: "no", volumes };
}

function serviceFields(project: Project, name: ServiceName, service: ProjectService): object {
  const { image, replicas, node, writes, changesFiles } = service;
  const mounted = Object.entries(service.mounts).filter(([, source]) => source !== "");
  // The manual's exception: several replicas take such a folder on whichever nodes they run.
  const isOnAllHosts = mounted.some(([, source]) => source.endsWith("/all"));
  const { "/more": above, "/more/sub": below } = service.mounts;
  const inherited = above && !below ? [["/more/sub", `${above}/sub`]] : [];
  if (service.borrows) inherited.push(["/data", project.services.app?.mounts["/data"] ?? ""]);
  const modeAt = (path: string) =>
    service.onlyReads && path === "/data" && /^(one|two)$/.test(service.mounts[path] ?? "")
      ? ":ro"
      : "";
  const program: Program = {
    writes,
    changesFiles,
    mounts: Object.fromEntries([
      ...images[image].map((path) => [path, "VOLUME"]),
      ...mounted.map(([path, source]) => [path, source + modeAt(path)]),
      ...inherited,
    ]),
    ...(mounted.some(([, one]) => hasProjectFile(one)) && { filesVersion: project.filesVersion }),
  };
  return {
    image,
    environment: { PROGRAM: JSON.stringify(program), STAMP: `\${STAMP:-0}` },
    volumes: mounted.map(([path, source]) =>
      source === "anonymous" ? path : `${source}:${path}${modeAt(path)}`,
    ),
    ...(service.borrows && {
      volumes_from: ["app"],
      depends_on: { app: { condition: "service_healthy" } },
    }),
    ...(name === "app" &&
      project.services.job?.isPresent && {
        depends_on: { job: { condition: "service_completed_successfully" } },
      }),
    deploy: {
      ...(name === "agent" ? { mode: "global" } : { replicas: isOnAllHosts ? 1 : replicas }),
      placement: { constraints: node ? [`node.hostname==${node}`] : [] },
      update_config: { monitor: "1s" },
      rollback_config: { monitor: "1s" },
      restart_policy: { delay: "200ms" },
    },
  };
}
