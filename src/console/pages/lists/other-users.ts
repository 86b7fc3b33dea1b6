import type { RouteJson } from "../../../api/wire/route.ts";
import type { RepositorySpecJson } from "../../../api/wire/swarm-repository.ts";

/** The names of the routes that use a secret for a login or certificate, or a config as their error page. */
export function routesUsing(
  kind: "secret" | "config",
  name: string,
  routes: readonly RouteJson[],
): string[] {
  // The daemon compares these names without regard to case.
  const option = `${kind === "secret" ? "login" : "error-page"}=${name}`.toLowerCase();
  const using = routes.filter(
    ({ Options, Certificate }) =>
      Options.some((text) => text.toLowerCase() === option) ||
      (kind === "secret" && Certificate?.Issuer === "secret" && Certificate.IssuerName === name),
  );
  return [...new Set(using.map(({ Host, Path }) => Host + Path))];
}

export function repositoryUses(secret: string, spec: RepositorySpecJson): boolean {
  return Object.entries(spec).some(([field, name]) => field.endsWith("Secret") && name === secret);
}
