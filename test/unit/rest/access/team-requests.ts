import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { Route } from "../../../../src/rest/http/request.ts";
import { nodeId, type Subject, type TeamWorld } from "./team-world.ts";

/** A valid request to a route, about the subject's objects wherever the route can name one. */
export function requestTo(
  { method, pattern }: Route,
  subject: Subject,
  world: TeamWorld,
  execId: string,
): { path: string; body: unknown } {
  const { stack, prefix, service, volume, taskId, containerId, run } = subject;
  const names: Readonly<Record<string, string>> = {
    services: service,
    tasks: taskId,
    containers: containerId,
    networks: `${prefix}_default`,
    secrets: `${prefix}_key`,
    configs: `${prefix}_page`,
    volumes: volume,
    stacks: prefix,
    nodes: nodeId,
    exec: execId,
    runs: pattern.startsWith("/swarm") ? run : execId,
    releases: "1",
    restore: volume,
  };
  const path = pattern.replace(
    /(\w+)\/\{.*?\}/g,
    (_, list) => `${list}/${names[list] ?? "busybox"}`,
  );
  const Labels = stack ? { [stackLabel]: stack } : {};
  const specOf = (Name: string) => ({
    Name,
    Labels,
    TaskTemplate: { ContainerSpec: { Image: "images.test/new" } },
    Mode: { Replicated: { Replicas: 0 } },
  });
  const fileOf = (Name: string) => ({ Name, Labels, Data: btoa("new") });
  const version = (table: "service" | "secret" | "config") =>
    `version=${world.versionOf(table, names[`${table}s`] ?? "")}`;
  const parts: readonly (readonly [pattern: RegExp, query: string, body?: unknown])[] = [
    [/^GET .*logs$/, "stdout=1"],
    [/^GET \/events/, `since=1&until=${world.api.clock.now() / 1_000 + 0.2}`],
    [/journal|timeline/, "since=0"],
    [/stats$/, "stream=0"],
    [/archive$/, "path=/etc/motd", method === "PUT" ? "tar" : undefined],
    [/routes\/top/, `name=${prefix}_web`],
    [/^POST .*maintenance/, `names=${prefix}.test`, {}],
    [/maintenance/, `names=${prefix}.test`],
    [/forward$/, "port=80"],
    [/volumes.*\/files$/, "action=read&path=/"],
    [/\/(exec|run|debug)$/, "", { Cmd: ["true"], Image: "busybox" }],
    [/services\/create/, "", specOf(`${prefix}_new`)],
    [/services\/dry-run/, "", { Services: [specOf(`${prefix}_new`)] }],
    [/services.*update/, version("service"), specOf(service)],
    [/networks\/create/, "", { Name: `${prefix}_new`, Driver: "overlay", Labels }],
    [/networks.*update/, "", { Encrypted: true }],
    [/(secrets|configs)\/create/, "", fileOf(`${prefix}_new`)],
    [/secrets.*(update|versions)/, version("secret"), fileOf(`${prefix}_key`)],
    [/configs.*(update|versions)/, version("config"), fileOf(`${prefix}_page`)],
    [/^POST .*releases/, "", { Services: [{ Spec: specOf(`${prefix}_new`) }], Prune: "none" }],
    [/^POST \/build(\/session)?$/, `t=${prefix}-web&stack=${prefix}`],
    [/fetch$/, "path=logo.png"],
    [/stacks.*files$/, `size=100&key=${"a".repeat(64)}`, "tar"],
    [/stacks.*files\//, "", { Keys: ["a".repeat(64)] }],
    [/^DELETE \/stacks\/\{name\}$/, "volumes=1"],
    [/move$|use$/, `node=${nodeId}`],
    [/^POST/, "", {}],
  ];
  const [, query = "", body] = parts.find(([key]) => key.test(`${method} ${pattern}`)) ?? [];
  return { path: `${path}?${query}`, body };
}
