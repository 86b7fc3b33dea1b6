export const stack = "shop";
export const composeFile = "compose.yaml";
/** The tag of an image that exits with 1. */
export const brokenTag = "broken";
/** The secret with the users of the site's login. It exists before the stack does. */
export const loginSecret = "staff";

export interface Project {
  /** The value of `x-skep-on-undo`. */
  readonly onUndo: "refuse" | "warn" | undefined;
  /** Tags move only with a policy. Without one, `skep deploy` follows them and the editor does not, as the manual says. */
  readonly pullPolicy: "missing" | undefined;
  /** With ".env", both clusters get their first release from a checkout. Otherwise it is the first step that is compared. */
  readonly passwordFrom: ".env" | "env set";
}

/** What the compose file says. */
export interface Version {
  readonly tag: string;
  readonly replicas: number;
  readonly defaultLevel: number;
  readonly theme: number;
  /** The name of the service with the route. */
  readonly front: "web" | "site";
  /** The options of the route, if there is one. */
  readonly route: string | undefined;
  readonly volume: "data" | "pgdata";
  readonly publishesDatabase: boolean;
  /** The tag of the job's image, if there is a job. */
  readonly migration: string | undefined;
  readonly hasWorker: boolean;
  /** A key that Skep ignores with a warning. */
  readonly hasIgnoredKey: boolean;
  /** An error that only the leader finds. */
  readonly hasUnknownSecret: boolean;
}

export const firstVersion: Version = {
  tag: "1",
  replicas: 1,
  defaultLevel: 1,
  theme: 1,
  front: "web",
  route: `,login=${loginSecret}`,
  volume: "data",
  publishesDatabase: false,
  migration: "1",
  hasWorker: true,
  hasIgnoredKey: false,
  hasUnknownSecret: false,
};

// The scheduler breaks ties by id, so the services whose node matters have a constraint.
export function composeText(
  { onUndo, pullPolicy: pull_policy }: Project,
  version: Version,
): string {
  const { tag, replicas, front, route, volume, migration, hasUnknownSecret } = version;
  const update_config = { monitor: "2s" };
  const on = (node: string) => ({ constraints: [`node.hostname==${node}`] });
  const environment = { LEVEL: `\${LEVEL:-${version.defaultLevel}}`, PASSWORD: `\${PASSWORD}` };
  const services = {
    db: {
      image: "postgres:17",
      pull_policy,
      environment: { POSTGRES_PASSWORD: environment.PASSWORD },
      volumes: [`${volume}:/var/lib/postgresql/data`],
      ports: version.publishesDatabase ? ["5432:5432"] : undefined,
      deploy: { update_config, placement: on("w2") },
    },
    migrate: migration && {
      image: `migrate:${migration}`,
      pull_policy,
      environment,
      depends_on: ["db"],
      deploy: { mode: "replicated-job", restart_policy: { condition: "none" } },
    },
    [front]: {
      image: `shop:${tag}`,
      pull_policy,
      environment,
      secrets: hasUnknownSecret ? ["password", "unknown"] : ["password"],
      configs: ["theme"],
      depends_on: migration && { migrate: { condition: "service_completed_successfully" } },
      container_name: version.hasIgnoredKey ? "front" : undefined,
      "x-routes": route === undefined ? undefined : [`shop.example.com:80${route}`],
      deploy: { update_config, replicas, placement: on("w1") },
    },
    worker: version.hasWorker
      ? { image: "worker:1", pull_policy, environment, deploy: { update_config } }
      : undefined,
  };
  const file = {
    name: stack,
    "x-skep-on-undo": onUndo,
    services,
    volumes: { [volume]: {} },
    secrets: {
      password: { environment: "PASSWORD" },
      [loginSecret]: { external: true },
      unknown: hasUnknownSecret ? { external: true } : undefined,
    },
    configs: { theme: { content: `theme=${version.theme}` } },
  };
  return `${JSON.stringify(file, undefined, 2)}\n`;
}
