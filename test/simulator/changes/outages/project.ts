import type { ServiceSpec } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";

/** What stays the same during an incident. */
export interface Project {
  /** The command with which the operator changes the service. */
  readonly tool: "service" | "stack deploy" | "deploy";
  readonly replicas: number;
  readonly order: "start-first" | "stop-first";
  readonly parallelism: number;
  readonly failureAction: "pause" | "rollback" | "continue";
  readonly hasHealthCheck: boolean;
  readonly hasVolume: boolean;
  /** The command exits with 0, and runs again after the restart delay. */
  readonly isPeriodic: boolean;
}

/** The parts of the spec that change. "label" and "restart delay" replace no task. */
export const parts = [
  "image",
  "password",
  "mode",
  "label",
  "port",
  "memory",
  "restart delay",
] as const;
export type Part = (typeof parts)[number];

/** A spec, as a number for each part. */
export type Settings = Readonly<Record<Part, number>>;

export const serviceName = "shop_app";
export const firstSettings = Object.fromEntries(parts.map((part) => [part, 1])) as Settings;

export function settingsOf(spec: Pick<ServiceSpec, "task" | "endpoint" | "annotations">): Settings {
  const { container, resources, restart } = spec.task ?? {};
  const variable = (name: string) =>
    Number(container?.env.find((text) => text.startsWith(`${name}=`))?.split("=")[1]);
  return {
    image: Number(/app:(\d+)/.exec(container?.image ?? "")?.[1]),
    password: variable("PASSWORD"),
    mode: variable("MODE"),
    label: Number(spec.annotations?.labels["team"]),
    port: spec.endpoint?.ports[0]?.targetPort ?? 0,
    memory: (resources?.limits?.memoryBytes ?? 0) / 2 ** 20 - 100,
    "restart delay": Math.round((restart?.delay?.nanos ?? 0) / 1e6),
  };
}

export function settingsOfTask({ spec, endpoint, serviceAnnotations }: Task): Settings {
  return settingsOf({
    task: spec,
    endpoint: endpoint?.spec ?? null,
    annotations: serviceAnnotations,
  });
}

/** The settings as text, for comparisons and messages. `omitted` parts do not count. */
export function keyOf(settings: Settings, omitted: readonly Part[] = []): string {
  return parts
    .flatMap((part) => (omitted.includes(part) ? [] : `${part} ${settings[part]}`))
    .join(", ");
}

/** The flags of `service update` that change one part. */
export function flagsFor(part: Part, before: Settings, value: number): string {
  const flags: Record<Part, string> = {
    image: `--image app:${value}`,
    password: `--env-add PASSWORD=${value}`,
    mode: `--env-add MODE=${value}`,
    label: `--label-add team=${value}`,
    port: `--publish-rm ${before.port} --publish-add 8080:${value}`,
    memory: `--limit-memory ${100 + value}m`,
    "restart delay": `--restart-delay ${5_000 + value}ms`,
  };
  return flags[part];
}

/** The image of a second service, which fails after the first one has had time to pass its monitor period. */
export const failingImage = "failing:1";

export function composeFile(
  project: Project,
  settings: Settings,
  replicas: number,
  failsRelease: boolean,
): string {
  const { order, parallelism, failureAction, hasVolume } = project;
  const app = {
    image: `app:${settings.image}`,
    environment: { PASSWORD: String(settings.password), MODE: String(settings.mode) },
    ports: [`8080:${settings.port}`],
    ...(project.hasHealthCheck && { healthcheck: { test: ["CMD", "check"], interval: "1s" } }),
    ...(hasVolume && { volumes: ["files:/files"] }),
    deploy: {
      replicas,
      labels: { team: String(settings.label) },
      // Replicas on several nodes would each have their own copy of the volume.
      ...(hasVolume && { placement: { constraints: ["node.hostname==w1"] } }),
      resources: { limits: { memory: `${100 + settings.memory}m` } },
      restart_policy: { condition: "any", delay: `${5_000 + settings["restart delay"]}ms` },
      update_config: { order, parallelism, failure_action: failureAction },
    },
  };
  return JSON.stringify({
    name: "shop",
    services: {
      app,
      ...(failsRelease && { worker: { image: failingImage, depends_on: ["app"] } }),
    },
    volumes: hasVolume ? { files: {} } : {},
  });
}
