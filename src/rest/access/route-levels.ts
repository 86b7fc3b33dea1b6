import type { Route } from "../http/request.ts";
import { deployableStacks, type Rights, readOnlyStacks } from "./rights.ts";

/**
 * Who may call a route besides administrators:
 * - open: every client that could connect. Docker's clients ping first, and would hide the reason of a refusal.
 * - view: readers; whoever may read or deploy a stack too, with a backend that is limited to their stacks.
 * - read: readers.
 * - deploy: deployers, with that backend.
 */
export type Level = "open" | "view" | "read" | "deploy" | "admin";

type RouteKey = Pick<Route, "method" | "pattern">;

/** Routes that need the same right for the same reason. A refusal quotes `action` and `instead`. */
export interface RouteGroup {
  readonly level: Level;
  /** Completes "which is needed to …". */
  readonly action: string;
  /** What a user without the right can do. */
  readonly instead?: string;
  readonly routes: Readonly<Record<string, readonly string[]>>;
}

const subpaths = (parent: string, words: string): string[] =>
  words.split(" ").map((word) => `${parent}/${word}`);
const stackObjects = ["/services", "/networks", "/secrets", "/configs"];
const seeStatus = 'see what is wrong with "skep status"';

const groups: readonly RouteGroup[] = [
  { level: "open", action: "connect", routes: { GET: ["/_ping"], HEAD: ["/_ping"] } },
  {
    level: "view",
    action: "see anything of this swarm",
    routes: {
      GET: [
        ...["/version", "/info", "/access/whoami", "/access/actions", "/events", "/networks/"],
        ...["/routes", "/routes/top", "/expiries", "/releases", "/containers/json"],
        ...[...stackObjects, "/tasks", "/nodes"].flatMap((list) => [list, `${list}/{id}`]),
        ...subpaths("/services/{id}", "logs metrics failures revisions"),
        ...subpaths("/tasks/{id}", "logs metrics"),
        ...subpaths("/containers/{id}", "json logs top stats"),
        ...subpaths("/swarm", "metrics curves timeline problems site-ca journal"),
        ...subpaths("/swarm", "runs runs/{name} runs/{name}/logs volumes volumes/{name}"),
        ...subpaths("/swarm/volumes/{name}", "backup backups"),
        ...subpaths("/stacks/{name}", "logs releases releases/{number} variables"),
      ],
      POST: ["/stacks/{name}/rights/dry-run"],
    },
  },
  {
    level: "read",
    action: "see the images and volumes of a host",
    instead: 'list those of your stacks with "skep service ls" and "skep volume ls --cluster"',
    routes: {
      GET: [
        ...["/plugins", "/volumes", "/volumes/{name}"],
        ...subpaths("/images", "json search {name*}/json {name*}/history"),
      ],
    },
  },
  {
    level: "read",
    action: "see what the hosts use",
    instead: 'see what your stacks use with "skep top"',
    routes: { GET: ["/system/df", "/system/disks", "/nodes/{id}/metrics"] },
  },
  {
    level: "read",
    action: "see the swarm's floating addresses and backups",
    instead: seeStatus,
    routes: { GET: ["/swarm/addresses", "/swarm/backups"] },
  },
  {
    level: "deploy",
    action: "deploy or change a stack",
    routes: {
      GET: ["/distribution/{name*}/json"],
      POST: [
        ...["/auth", "/build", "/build/session", "/networks/{id}/update", "/routes/maintenance"],
        ...stackObjects.map((list) => `${list}/create`),
        ...["/secrets", "/configs"].flatMap((list) => subpaths(`${list}/{id}`, "update versions")),
        ...subpaths("/services", "dry-run privileges/dry-run"),
        ...subpaths("/services/{id}", "update rebalance pause resume stop start trigger"),
        "/swarm/runs/{name}/cancel",
        ...subpaths("/stacks/{name}", "variables files files/dry-run files/read logins queue"),
        ...subpaths("/stacks/{name}", "releases releases/dry-run rollback rollback/dry-run cancel"),
      ],
      DELETE: [
        ...stackObjects.map((list) => `${list}/{id}`),
        ...["/stacks/{name}", "/routes/maintenance"],
        ...subpaths("/stacks/{name}", "releases objects queue"),
      ],
    },
  },
  {
    level: "deploy",
    action: "read the values of a stack's variables",
    instead: 'list their names with "skep env ls"',
    routes: { GET: ["/stacks/{name}/variables/values"] },
  },
  {
    level: "deploy",
    action: "run commands in a stack's tasks, or reach their files and ports",
    instead: 'read their output with "skep service logs SERVICE"',
    routes: {
      GET: ["/runs/{id}/json", "/exec/{id}/json", "/containers/{id}/archive"],
      HEAD: ["/containers/{id}/archive"],
      PUT: ["/containers/{id}/archive"],
      POST: [
        ...["/services/{id}/run", "/containers/{id}/exec"],
        ...subpaths("/tasks/{id}", "exec debug forward"),
        ...subpaths("/runs/{id}", "start resize interrupt"),
        ...subpaths("/exec/{id}", "start resize"),
      ],
    },
  },
  {
    level: "deploy",
    action: "read or change the data of a stack's volumes",
    routes: {
      GET: ["/swarm/volumes/{name}/restore-plan"],
      POST: [
        ...subpaths("/swarm/volumes/{name}", "move use backup verify fetch files"),
        ...subpaths("/swarm/volumes/{name}", "restore restore/{target}"),
        ...subpaths("/swarm/volumes/{name}/copies/{copy}", "restore/{target} files"),
      ],
      DELETE: ["/swarm/volumes/{name}"],
    },
  },
  {
    level: "admin",
    action: "manage the containers of a host",
    instead:
      'work on a service of your own with "skep service run", "skep service exec" or "skep service restart"',
    routes: {
      GET: subpaths("/containers/{id}", "export changes attach/ws"),
      POST: [
        ...subpaths("/containers", "create prune"),
        ...subpaths("/containers/{id}", "start stop restart kill pause unpause update rename"),
        ...subpaths("/containers/{id}", "resize wait attach"),
        ...subpaths("/networks/{id}", "connect disconnect"),
      ],
      DELETE: ["/containers/{id}", "/containers/{id*}"],
    },
  },
  {
    level: "admin",
    action: "manage the images of a host, or build with buildx",
    instead: 'let "skep deploy" build and pull the images of a stack of your own',
    routes: {
      GET: subpaths("/images", "get {name*}/get"),
      POST: [
        ...["/commit", "/grpc", "/session"],
        ...subpaths("/images", "create load {name*}/tag {name*}/push"),
      ],
      DELETE: ["/images/{name*}"],
    },
  },
  {
    level: "admin",
    action: "manage the volumes of a host, or prune what no stack uses",
    instead:
      'declare a volume in your compose file, and remove it with "skep volume rm --cluster VOLUME"',
    routes: {
      POST: [
        "/volumes/create",
        ...["/volumes", "/swarm/volumes", "/images", "/networks", "/build", "/system"].map(
          (list) => `${list}/prune`,
        ),
      ],
      DELETE: ["/volumes/{name}"],
    },
  },
  {
    // A deployer can delete a volume, and its backups are the only way to recover it.
    level: "admin",
    action: "manage the repository and the backups in it",
    instead: 'back up a volume of your own with "skep volume backup VOLUME"',
    routes: {
      GET: ["/swarm/repository"],
      POST: [
        ...subpaths("/swarm", "backup restore repository"),
        ...subpaths("/swarm/repository", "backup check list restore"),
      ],
      DELETE: ["/swarm/volumes/{name}/backups", "/swarm/repository"],
    },
  },
  {
    level: "admin",
    action: "manage users",
    instead: 'see your own rights with "skep access whoami"',
    routes: {
      GET: ["/swarm/users"],
      POST: subpaths("/swarm/users/{name}", "create update"),
      DELETE: ["/swarm/users/{name}"],
    },
  },
  {
    level: "admin",
    action: "manage or silence alerts",
    instead: seeStatus,
    routes: {
      GET: subpaths("/swarm", "webhook webhooks webhooks/{name}"),
      POST: subpaths(
        "/swarm",
        "silence unsilence webhook webhook/test webhooks/{name} webhooks/{name}/test",
      ),
      DELETE: subpaths("/swarm", "webhook webhooks/{name}"),
    },
  },
  {
    level: "admin",
    action: "manage or check the swarm and its hosts",
    instead: `list the hosts with "skep node ls", or ${seeStatus}`,
    routes: {
      GET: [
        ...["/swarm", "/system/doctor"],
        ...subpaths("/swarm", "check clock-reset unlockkey paths acme"),
      ],
      POST: [
        ...["/nodes/{id}/update", "/networks/check"],
        ...subpaths("/swarm", "init join reconnect leave update unlock accept-state claim adopt"),
        ...subpaths("/swarm", "addresses acme acme/retry site-ca/rotate resume clock-reset"),
      ],
      DELETE: ["/swarm/acme", "/swarm/addresses/{name}", "/nodes/{id}"],
    },
  },
];

/** The group that lists a route, if any. */
export function declaredGroup({ method, pattern }: RouteKey): RouteGroup | undefined {
  return groups.find(({ routes }) => routes[method]?.includes(pattern));
}

/** A route that is not in the table needs an administrator. */
export function groupOf(route: RouteKey): Omit<RouteGroup, "routes"> {
  return declaredGroup(route) ?? { level: "admin", action: "manage the swarm" };
}

export function levelOf(route: RouteKey): Level {
  return groupOf(route).level;
}

/** What the routes of a level give to a user who is no administrator: everything, the user's stacks, or nothing. */
export function scopeAt(level: Level, rights: Rights): "all" | "stacks" | "none" {
  if ((level === "view" || level === "read") && rights.has("read")) return "all";
  if (level === "view" && readOnlyStacks(rights).length > 0) return "stacks";
  const admitsDeployers = level === "view" || level === "deploy";
  return admitsDeployers && deployableStacks(rights).length > 0 ? "stacks" : "none";
}
