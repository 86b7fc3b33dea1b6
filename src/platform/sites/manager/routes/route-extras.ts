import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { readLogins, readPage } from "../../../../api/syntax/routes/route-files.ts";
import type {
  RouteAssignment,
  RouteAssignmentInput,
} from "../../../../gen/skep/RouteAssignment.ts";
import type { RouteExtras } from "../../../../gen/skep/RouteExtras.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { maintenanceOf } from "../../model/maintenance.ts";
import { filesOfRoutes } from "../../model/route-options.ts";
import type { Sites } from "./protections/sites-in-effect.ts";
import { routeItem } from "./route-items.ts";
import { isSameFile, routeFileProblem } from "./used-files.ts";

const codec = messageCodec<RouteAssignmentInput, RouteAssignment>("RouteAssignment");

/** A service's routes as sent to the proxies, with logins, error pages and maintenance settings. */
export function routeAssignment(
  view: StoreView,
  service: Service,
  sites: Sites,
): RouteAssignment | undefined {
  const item = routeItem(view, service, sites);
  if (item === undefined) return undefined;
  const assignment = withExtras(view, item);
  const { id, routes, extras = null } = assignment;
  // The wire format does not depend on the order of an object's keys, as JSON does.
  const encoded = codec.encode({ id, routes, extras });
  return { ...assignment, digest: createHash("sha256").update(encoded).digest("hex") };
}

function withExtras(view: StoreView, item: RouteAssignment): RouteAssignment {
  const hosts = [...new Set(item.routes.map(({ host }) => host))];
  const maintenance = hosts.flatMap(
    (host) => maintenanceOf(view.cluster(), host, item.stack) ?? [],
  );
  const files = filesOfRoutes(item.routes).filter((file) => routeFileProblem(view, file) === "");
  if (files.length + maintenance.length === 0) return item;
  const extras: RouteExtras = { logins: [], pages: [], maintenance };
  for (const { kind, name } of files) {
    const { id: salt = "", spec } = view.byName(kind, name) ?? {};
    if (!spec) continue;
    if (kind === "config") extras.pages.push({ config: name, html: readPage(spec.data, name) });
    else
      extras.logins.push({ secret: name, salt, users: usersOf(readLogins(spec.data, name), salt) });
  }
  return { ...item, extras };
}

/** The ids of the route assignments that a secret, config or cluster event may affect. */
export function routesConcerned(
  event: StoreEvent,
  items: ReadonlyMap<string, RouteAssignment>,
): string[] {
  if (event.table === "cluster") {
    return isDeepStrictEqual(event.object.maintenance, event.previous?.maintenance)
      ? []
      : [...items.keys()];
  }
  if (event.table !== "secret" && event.table !== "config") return [];
  const file = { kind: event.table, name: nameOf(event.object) };
  return [...items.values()].flatMap(({ id, routes }) =>
    filesOfRoutes(routes).some((candidate) => isSameFile(candidate, file)) ? id : [],
  );
}

/** Maps the salted hash of each "user:password" line, encoded as for Basic auth, to its user name. */
function usersOf(lines: readonly string[], salt: string): Record<string, string> {
  const entries = lines.map((line) => {
    const hash = createHash("sha256").update(`${Buffer.from(line).toString("base64")}:${salt}`);
    return [hash.digest("hex").toUpperCase(), line.slice(0, line.indexOf(":"))];
  });
  return Object.fromEntries(entries);
}
