import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";

/** The services that keep running. `wiki` is an ordinary application with a volume. */
export type Server = "web" | "db" | "wiki";

/** The default of `update_config.monitor`. */
export const monitorMs = 5_000;

/** What stays the same during an incident. Replicas, order and parallelism are those of `web`. */
export interface Project {
  readonly replicas: number;
  readonly isOnePerNode: boolean;
  readonly order: "start-first" | "stop-first";
  readonly parallelism: number;
  readonly failureAction: "pause" | "rollback" | "continue";
  readonly hasHealthCheck: boolean;
  readonly database: "redis" | "postgres" | undefined;
  readonly hasWiki: boolean;
  readonly hasMigration: boolean;
  readonly assets: "job" | "no restart" | undefined;
  readonly refusesUndo: boolean;
}

export function drawProject(random: Random): Project {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  return {
    replicas: pick(1, 2, 3, 3),
    isOnePerNode: pick(true, false, false, false),
    order: pick("start-first", "stop-first"),
    parallelism: pick(1, 1, 1, 2, 0),
    failureAction: pick("pause", "pause", "pause", "rollback", "rollback", "continue"),
    hasHealthCheck: pick(true, false),
    database: pick("redis", "postgres", undefined, undefined),
    hasWiki: pick(true, false, false),
    hasMigration: pick(true, false, false),
    assets: pick("job", "no restart", undefined, undefined),
    refusesUndo: pick(true, false, false),
  };
}

export function serversOf({ database, hasWiki }: Project): Server[] {
  return ["web", ...(database ? ["db" as const] : []), ...(hasWiki ? ["wiki" as const] : [])];
}

/** The migration and the copy of the assets run the image of `web`. */
export function composeFile(project: Project, tagOf: (service: Server) => string): string {
  const { database, hasWiki, hasMigration, assets, order, parallelism } = project;
  const update = { failure_action: project.failureAction };
  const server = (name: Server) => ({
    image: tagOf(name),
    restart: "always",
    ...(project.hasHealthCheck && { healthcheck: { test: ["CMD", "check"], interval: "1s" } }),
  });
  // The node with the data is never lost, because no rollback could help then.
  const withData = (name: Server, path: string) => ({
    ...server(name),
    volumes: [`${name}:${path}`],
    deploy: { update_config: update, placement: { constraints: ["node.hostname==w1"] } },
  });
  const image = tagOf("web");
  const job = { image, deploy: { mode: "replicated-job", restart_policy: { condition: "none" } } };
  const completed = { condition: "service_completed_successfully" };
  const started = { condition: project.hasHealthCheck ? "service_healthy" : "service_started" };
  const stores = { ...(database && { db: started }), ...(hasWiki && { wiki: started }) };
  return JSON.stringify({
    name: "shop",
    ...(project.refusesUndo && { "x-skep-on-undo": "refuse" }),
    services: {
      web: {
        ...server("web"),
        environment: { MODE: `\${MODE:-none}` },
        secrets: ["token"],
        depends_on: {
          ...stores,
          ...(hasMigration && { migrate: completed }),
          ...(assets && { assets: completed }),
        },
        deploy: {
          replicas: project.replicas,
          update_config: { ...update, order, parallelism },
          ...(project.isOnePerNode && { placement: { max_replicas_per_node: 1 } }),
        },
      },
      ...(database && {
        db: withData("db", database === "redis" ? "/data" : "/var/lib/postgresql/data"),
      }),
      ...(hasWiki && { wiki: withData("wiki", "/pages") }),
      ...(hasMigration && { migrate: { ...job, depends_on: stores } }),
      ...(assets && { assets: assets === "job" ? job : { image, restart: "no" } }),
    },
    volumes: Object.fromEntries(Object.keys(stores).map((name) => [name, {}])),
    secrets: { token: { file: "token.txt" } },
  });
}
