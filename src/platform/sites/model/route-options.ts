import type { RouteFileKind } from "../../../api/syntax/routes/route-files.ts";
import type { Route } from "../../../gen/skep/Route.ts";

export interface RouteFile {
  readonly kind: RouteFileKind;
  readonly name: string;
}

/** The secrets and configs that the routes name, each once. */
export function filesOfRoutes(routes: readonly Route[]): RouteFile[] {
  const filesIn = (kind: RouteFileKind, field: "login" | "errorPage") =>
    [...new Set(routes.flatMap((route) => route[field] ?? []))].map((name) => ({ kind, name }));
  return [...filesIn("secret", "login"), ...filesIn("config", "errorPage")];
}
