import type { ReleaseJson } from "../../api/wire/release.ts";
import type { RouteJson } from "../../api/wire/route.ts";
import type { OperationSession } from "../session.ts";
import { nextOutcome } from "../wait/outcome.ts";

export const watchingText =
  "The new tasks are up. Still watching them, and going back if one fails.";

/**
 * Returns a function for each poll of a release. Once only the monitor period is left, and the proxies have the routes,
 * it resolves with the lines that say so. The URLs are indented, so that a script does not take them for the result.
 */
export function watchLines(session: OperationSession): (release: ReleaseJson) => Promise<string[]> {
  let lines: string[] | undefined;
  return async (release) => {
    if (!isOnlyWatched(release)) return [];
    lines ??= await readLines(session, release.Stack);
    return lines ?? [];
  };
}

/** A route as a deploy prints it. */
export function routeLine({ Host, Path, ServiceName, Options, Maintenance }: RouteJson): string {
  const redirect = Options.find((option) => option.startsWith("redirect="));
  const target = redirect?.replace("=", " to ") ?? ServiceName;
  return `https://${Host}${Path} -> ${target}${Maintenance ? " (in maintenance)" : ""}`;
}

function isOnlyWatched({ Failure, Progress = [] }: ReleaseJson): boolean {
  const open = Progress.filter(({ State }) => State !== "done");
  return !Failure && open.length > 0 && open.every(({ IsUp }) => IsUp);
}

// Undefined while the URLs may not work yet. After an error, the next poll asks again.
async function readLines(session: OperationSession, stack: string): Promise<string[] | undefined> {
  const list = await session.client.routes.list().catch(() => undefined);
  if (list === undefined) return undefined;
  const routes = list.Routes.filter(({ Stack }) => Stack === stack);
  const proxies = routes.length > 0 ? (list.OutdatedProxies ?? []) : [];
  const outcome = nextOutcome({ change: { kind: "done" }, graceMs: {}, waitedMs: 0, proxies });
  if (outcome?.kind !== "serving") return undefined;
  return [watchingText, ...routes.map((route) => `  ${routeLine(route)}`)];
}
