import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";

/** The private file of each value. DB and MAIL are variables, `token` is a secret, and `site` is a config. */
export const fileOf = {
  DB: ".env",
  MAIL: ".env",
  SMTP: "web.env",
  token: "token.key",
  site: "site.key",
};
export type Key = keyof typeof fileOf;
export const keys = Object.keys(fileOf) as Key[];
export type Values = Partial<Record<Key, string>>;

export const monitorMs = 1_000;

export interface Project {
  /** How the services get the variables of `.env`. Only references see the shell. */
  readonly reads: "env_file" | "references";
  readonly migration: "job" | "no restart";
  readonly failureAction: "pause" | "rollback";
  /** If true, the owner's laptop is the only checkout. */
  readonly isSolo: boolean;
}

export function drawProject(random: Random): Project {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  return {
    reads: pick("env_file", "references", "references"),
    migration: pick("job", "no restart"),
    failureAction: pick("pause", "rollback"),
    isSolo: pick(true, false, false, false, false),
  };
}

/** All three services run the image `app:VERSION`, and get all values. */
export function composeFile(project: Project, version: number): string {
  const app = {
    image: `app:${version}`,
    ...(project.reads === "env_file"
      ? { env_file: [".env", "web.env"] }
      : { env_file: "web.env", environment: { DB: `\${DB:-}`, MAIL: `\${MAIL:-}` } }),
    secrets: ["token"],
    configs: ["site"],
  };
  const job = { mode: "replicated-job", restart_policy: { condition: "none" } };
  const update = { monitor: `${monitorMs}ms`, failure_action: project.failureAction };
  return JSON.stringify({
    name: "shop",
    services: {
      migrate: { ...app, ...(project.migration === "job" ? { deploy: job } : { restart: "no" }) },
      report: { ...app, deploy: { ...job, labels: { "skep.schedule": "* * * * *" } } },
      web: {
        ...app,
        restart: "always",
        depends_on: { migrate: { condition: "service_completed_successfully" } },
        deploy: { update_config: update },
      },
    },
    secrets: { token: { file: fileOf.token } },
    configs: { site: { file: fileOf.site } },
  });
}

export function isVariable(key: Key): boolean {
  return fileOf[key].endsWith(".env");
}

/** The contents of the private files, by path. */
export function privateFilesOf(values: Values): Record<string, string> {
  const files: Record<string, string> = {};
  for (const key of keys) {
    const text = isVariable(key) ? `${key}=${values[key]}\n` : values[key];
    files[fileOf[key]] = `${files[fileOf[key]] ?? ""}${text}`;
  }
  return files;
}
