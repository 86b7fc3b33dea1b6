import type { Route } from "../http/request.ts";
import { deployableStacks, type Rights } from "./rights.ts";

/**
 * Who may call a route besides administrators:
 * - open: every client that could connect. Docker's clients ping first, and would hide the reason of a refusal.
 * - view: readers; deployers too, with a backend that is limited to their stacks.
 * - read: readers.
 * - deploy: deployers, with that backend.
 */
export type Level = "open" | "view" | "read" | "deploy" | "admin";

type RouteKey = Pick<Route, "method" | "pattern">;
type ByMethod = Readonly<Record<string, readonly string[]>>;

const subpaths = (parent: string, words: string): string[] =>
  words.split(" ").map((word) => `${parent}/${word}`);
const stackObjects = ["/services", "/networks", "/secrets", "/configs"];

const table: readonly (readonly [Level, ByMethod])[] = [
  ["open", { GET: ["/_ping"], HEAD: ["/_ping"] }],
  [
    "view",
    {
      GET: [
        ...[
          "/version",
          "/info",
          "/access/whoami",
          "/access/actions",
          "/networks/",
          "/routes",
          "/routes/top",
          "/services/{id}/logs",
          "/tasks/{id}/logs",
          "/services/{id}/metrics",
          "/tasks/{id}/metrics",
          "/swarm/curves",
          "/swarm/timeline",
          ...subpaths("/services/{id}", "failures revisions"),
          "/swarm/problems",
          "/swarm/site-ca",
          "/swarm/journal",
          "/expiries",
          ...subpaths("/swarm", "runs runs/{name} runs/{name}/logs"),
          "/swarm/volumes",
          "/releases",
          ...subpaths("/stacks/{name}", "logs releases releases/{number} variables"),
          "/swarm/volumes/{name}",
          ...subpaths("/swarm/volumes/{name}", "backup backups"),
        ],
        ...[...stackObjects, "/tasks", "/nodes"].flatMap((list) => [list, `${list}/{id}`]),
      ],
      POST: ["/stacks/{name}/rights/dry-run"],
    },
  ],
  [
    "read",
    {
      GET: [
        ...["/events", "/plugins", "/system/df", "/volumes", "/volumes/{name}", "/containers/json"],
        ...subpaths("/containers/{id}", "json logs top stats"),
        ...subpaths("/images", "json search {name*}/json {name*}/history"),
        ...[
          "/swarm/addresses",
          "/system/disks",
          "/swarm/backups",
          "/swarm/metrics",
          "/nodes/{id}/metrics",
        ],
      ],
    },
  ],
  [
    "deploy",
    {
      GET: [
        "/distribution/{name*}/json",
        "/runs/{id}/json",
        "/stacks/{name}/variables/values",
        "/swarm/volumes/{name}/restore-plan",
      ],
      POST: [
        ...["/auth", "/build", "/build/session", "/secrets/{id}/update", "/configs/{id}/update"],
        ...stackObjects.map((list) => `${list}/create`),
        ...subpaths("/services", "dry-run {id}/update {id}/rebalance {id}/pause {id}/resume"),
        ...subpaths("/services/{id}", "stop start trigger"),
        "/swarm/runs/{name}/cancel",
        "/services/privileges/dry-run",
        "/networks/{id}/update",
        "/routes/maintenance",
        ...subpaths("/stacks/{name}", "variables files files/dry-run files/read logins"),
        ...["/secrets/{id}/versions", "/configs/{id}/versions"],
        ...["/services/{id}/run", ...subpaths("/runs/{id}", "start resize interrupt")],
        ...subpaths("/stacks/{name}", "releases releases/dry-run rollback rollback/dry-run cancel"),
        ...subpaths(
          "/swarm/volumes/{name}",
          "move use backup restore restore/{target} copies/{copy}/restore/{target} verify fetch",
        ),
      ],
      DELETE: [
        ...stackObjects.map((list) => `${list}/{id}`),
        "/swarm/volumes/{name}",
        "/stacks/{name}",
        ...subpaths("/stacks/{name}", "releases objects"),
        "/routes/maintenance",
      ],
    },
  ],
  [
    "admin",
    {
      GET: [
        "/swarm/check",
        "/swarm/clock-reset",
        ...["/swarm", "/swarm/unlockkey", "/swarm/paths", "/system/doctor", "/exec/{id}/json"],
        ...subpaths("/containers/{id}", "archive export changes attach/ws"),
        ...subpaths("/images", "get {name*}/get"),
        "/swarm/users",
        "/swarm/acme",
        "/swarm/repository",
        "/swarm/webhook",
      ],
      HEAD: ["/containers/{id}/archive"],
      PUT: ["/containers/{id}/archive"],
      POST: [
        ...["/nodes/{id}/update", "/tasks/{id}/exec", "/commit"],
        ...["/tasks/{id}/debug", "/tasks/{id}/forward", "/swarm/volumes/{name}/files"],
        "/swarm/volumes/{name}/copies/{copy}/files",
        ...["/build/prune", "/grpc", "/session"],
        ...subpaths("/swarm", "init join reconnect leave update unlock backup restore repository"),
        ...subpaths("/swarm", "accept-state claim"),
        ...subpaths("/swarm", "addresses acme acme/retry site-ca/rotate resume"),
        ...subpaths("/swarm/repository", "backup check list restore"),
        ...subpaths("/networks", "prune check {id}/connect {id}/disconnect"),
        ...subpaths("/containers", "create prune"),
        ...subpaths("/containers/{id}", "start stop restart kill pause unpause update rename"),
        ...subpaths("/containers/{id}", "resize wait attach exec"),
        ...subpaths("/exec/{id}", "start resize"),
        ...subpaths("/images", "create load prune {name*}/tag {name*}/push"),
        ...subpaths("/volumes", "create prune"),
        "/swarm/volumes/prune",
        "/swarm/adopt",
        ...subpaths("/swarm/users/{name}", "create update"),
        "/system/prune",
        ...subpaths("/swarm", "silence unsilence webhook webhook/test clock-reset"),
      ],
      DELETE: [
        "/swarm/acme",
        "/swarm/addresses/{name}",
        "/swarm/users/{name}",
        "/swarm/volumes/{name}/backups", // Admin only: a deployer can delete the volume, and backups are the only way to recover it.
        "/swarm/repository",
        "/swarm/webhook",
        "/nodes/{id}",
        "/containers/{id}",
        "/containers/{id*}",
        "/images/{name*}",
        "/volumes/{name}",
      ],
    },
  ],
];

/** The level that the table gives to a route, if any. */
export function declaredLevel({ method, pattern }: RouteKey): Level | undefined {
  return table.find(([, patterns]) => patterns[method]?.includes(pattern))?.[0];
}

/** A route that is not in the table needs an administrator. */
export function levelOf(route: RouteKey): Level {
  return declaredLevel(route) ?? "admin";
}

/** What the routes of a level give to a user who is no administrator: everything, the user's stacks, or nothing. */
export function scopeAt(level: Level, rights: Rights): "all" | "stacks" | "none" {
  if ((level === "view" || level === "read") && rights.has("read")) return "all";
  const admitsDeployers = level === "view" || level === "deploy";
  return admitsDeployers && deployableStacks(rights).length > 0 ? "stacks" : "none";
}
