import type { Random } from "../../../../src/base/random.ts";
import { envFileText, oneOf, sharedTag, type Values } from "../../../support/changes/project.ts";

export const overrideFile = "production.yaml";
export const productionEnvFile = "production.env";
export const passwords = ["DB_PASSWORD", "API_TOKEN"];
export const runtimeVariables = ["LEVEL", "REGION", ...passwords];
/** A build argument and a build secret. */
export const buildVariables = ["FLAVOR", "BUILD_TOKEN"];
export const variables = [...runtimeVariables, ...buildVariables];

/** The variables that a service uses, by where they go. */
export interface ServiceShape {
  readonly env?: readonly string[];
  readonly config?: readonly string[];
  readonly secret?: readonly string[];
  /** The service that builds its image. If that is another one, this one only has `image`. */
  readonly builder?: string;
  readonly dependsOn?: readonly string[];
}

export interface Project {
  /** Only the override file has `proxy`. */
  readonly services: Readonly<Record<string, ServiceShape>>;
  /** The variables that each user exports. */
  readonly shells: Readonly<Partial<Record<"owner" | "ci", readonly string[]>>>;
  /** Whether services that need the same password mount the same secret. */
  readonly sharesSecrets?: boolean;
}

/** For each edited service, the step of its last edit. It shows in the environment, the config and the image. */
export type Revisions = Readonly<Record<string, number>>;

export function someOf<T>(random: Random, items: readonly T[], share = 0.5): T[] {
  return items.filter(() => random.float() < share);
}

export function drawProject(random: Random): Project {
  const uses = () => ({
    env: someOf(random, [...runtimeVariables, "FLAVOR"], 0.3),
    config: someOf(random, runtimeVariables, 0.4),
    secret: someOf(random, passwords, 0.3),
  });
  const common = someOf(random, passwords, 0.4);
  return {
    services: {
      web: { ...uses(), builder: "web", dependsOn: someOf(random, ["worker", "db"], 0.3) },
      worker: { ...uses(), builder: oneOf(random, ["web", "worker"]) },
      db: uses(),
      proxy: { env: uses().env },
    },
    shells: {
      owner: common,
      ci: [...new Set([...common, ...someOf(random, [...runtimeVariables, "FLAVOR"], 0.2)])],
    },
    sharesSecrets: random.float() < 0.3,
  };
}

/** The lines of the production env file, or of `.env`. Neither has REGION. */
export function envFileValues(isProduction: boolean): Values {
  const lines = ["LEVEL", "FLAVOR", ...passwords].map((name) => [
    name,
    `${isProduction ? "live" : "dev"}-${name.toLowerCase()}`,
  ]);
  return { ...Object.fromEntries(lines), BUILD_TOKEN: "first-token" };
}

export function filesOf(project: Project, revisions: Revisions): Record<string, string> {
  const files: Values = {};
  const services: Record<string, object> = {};
  const configs: Record<string, object> = {};
  const secrets: Record<string, object> = { BUILD_TOKEN: { environment: "BUILD_TOKEN" } };
  for (const [name, shape] of Object.entries(project.services)) {
    const { env = [], config = [], secret = [], builder, dependsOn = [] } = shape;
    const REVISION = String(revisions[name] ?? 0);
    const secretOf = (variable: string) =>
      `${project.sharesSecrets ? "shared" : name}-${variable.toLowerCase()}`;
    for (const variable of secret) secrets[secretOf(variable)] = { environment: variable };
    if (config.length > 0)
      configs[name] = { content: envFileText({ REVISION, ...references(config) }) };
    if (builder === name)
      files[`${name}/Dockerfile`] =
        `FROM skep-test\nENV CODE=${REVISION}\nARG FLAVOR\nRUN --mount=type=secret,id=BUILD_TOKEN make ${name}\n`;
    services[name] = {
      ...(builder !== "worker" && { image: builder ? sharedTag : "skep-test" }),
      ...(builder === name && {
        build: { context: name, args: references(["FLAVOR"]), secrets: ["BUILD_TOKEN"] },
      }),
      environment: { REVISION, ...references(env) },
      configs: config.length > 0 ? [name] : [],
      secrets: secret.map((target) => ({ source: secretOf(target), target })),
      depends_on: dependsOn,
      deploy: { update_config: { monitor: "100ms" } },
    };
  }
  const { proxy, ...base } = services;
  return {
    ...files,
    "compose.yaml": JSON.stringify({ name: "shop", services: base, configs, secrets }),
    [overrideFile]: JSON.stringify({ services: { proxy, web: { environment: { MODE: "live" } } } }),
    "stray.yaml": JSON.stringify({ services: { stray: { image: "skep-test" } } }),
    ".env": envFileText(envFileValues(false)),
    [productionEnvFile]: envFileText(envFileValues(true)),
  };
}

function references(names: readonly string[]): Values {
  return Object.fromEntries(names.map((name) => [name, `\${${name}:-none}`]));
}
