import { assert } from "../../base/assert.ts";
import { badRequest } from "./http-error.ts";
import type { Route } from "./request.ts";

interface CompiledRoute {
  readonly route: Route;
  readonly regexp: RegExp;
  readonly names: readonly string[];
}

/**
 * Finds the route for a method and path. The first match counts, so literal patterns must come before those with
 * `{names}`.
 */
export class Router {
  readonly #routes: ReadonlyMap<string, readonly CompiledRoute[]>;

  constructor(routes: readonly Route[]) {
    const compiled = routes.map(compile);
    this.#routes = Map.groupBy(compiled, ({ route }) => routeKey(route.method, route.pattern));
  }

  /** Undefined when no route matches. */
  find(
    method: string,
    path: string,
  ): { readonly route: Route; readonly params: Record<string, string> } | undefined {
    for (const { route, regexp, names } of this.#routes.get(routeKey(method, path)) ?? []) {
      const match = regexp.exec(path);
      if (match === null) continue;
      const params: Record<string, string> = {};
      names.forEach((name, index) => {
        params[name] = unescapeSegment(match[index + 1] ?? "");
      });
      return { route, params };
    }
    return undefined;
  }
}

// All patterns start with a literal segment, so routes are grouped by it.
function routeKey(method: string, path: string): string {
  return `${method} ${path.split("/", 2)[1] ?? ""}`;
}

function compile(route: Route): CompiledRoute {
  assert(route.pattern.startsWith("/"), `pattern ${route.pattern} begins with a slash`);
  const names: string[] = [];
  const source = route.pattern.replace(/\{(\w+)(\*?)\}/g, (_, name: string, many: string) => {
    names.push(name);
    return many === "" ? "([^/]+)" : "(.+)";
  });
  return { route, regexp: new RegExp(`^${source}$`), names };
}

function unescapeSegment(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw badRequest(`invalid escape in path segment ${text}`);
  }
}
