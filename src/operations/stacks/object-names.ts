import { stackLabel } from "../../api/syntax/stack-label.ts";
import { similarNames } from "../../client/text/similar-names.ts";
import { type OperationSession, warning } from "../session.ts";

/** Lists the names of one kind of object. The daemon leaves out those that the user may not see. */
export type NameSource = (
  session: OperationSession,
  signal?: AbortSignal,
) => Promise<readonly string[]>;

/**
 * The names of the cluster's objects by kind, for shell completion and "Did you mean". `signal` ends the wait for the
 * volumes of other nodes.
 */
export const objectNames = {
  service: async ({ client }) => (await client.services.list()).map(({ Spec }) => Spec.Name),
  run: async ({ client }) => (await client.jobRuns.list()).map(({ Name }) => Name),
  secret: async ({ client }) => (await client.secrets.list()).map(({ Spec }) => Spec.Name),
  config: async ({ client }) => (await client.configs.list()).map(({ Spec }) => Spec.Name),
  network: async ({ client }) => (await client.networks.list()).map(({ Name }) => Name),
  route: async ({ client }) => unique((await client.routes.list()).Routes.map(({ Host }) => Host)),
  node: async ({ client }) => [
    "self",
    ...(await client.nodes.list()).flatMap(({ Description }) => Description.Hostname ?? []),
  ],
  async stack({ client }) {
    // A stack whose first deploy has failed has a release and no services. Docker has no releases.
    const [services, releases] = await Promise.all([
      client.services.list(),
      client.releases.listAll().catch(() => []),
    ]);
    return unique([
      ...services.flatMap(({ Spec }) => Spec.Labels?.[stackLabel] ?? []),
      ...releases.map(({ Stack }) => Stack),
    ]);
  },
  async volume({ client }, signal?: AbortSignal) {
    // Deployers may not list a node's volumes, and only managers know those of other nodes.
    const [local, inCluster] = await Promise.all([
      client.volumes.list().catch(() => undefined),
      client.clusterVolumes.list({ signal }).catch(() => []),
    ]);
    return unique([
      ...(local?.Volumes ?? []).flatMap(({ Name }) => Name ?? []),
      ...inCluster.map(({ ID }) => ID),
    ]);
  },
} satisfies Record<string, NameSource>;

export type ObjectKind = keyof typeof objectNames;

/** Warns if there is no such object. For commands that succeed anyway, and would make it look like an empty one. */
export async function warnIfUnknown(
  session: OperationSession,
  kind: ObjectKind,
  name: string,
): Promise<void> {
  const existing = await objectNames[kind](session).catch(() => [name]);
  if (existing.includes(name)) return;
  session.emit(
    warning(`there is no ${kind} ${name}${suggestionLine(kind, similarNames(name, existing))}`),
  );
}

/** The line to append to a message about an unknown name, or "" without similar `names`. */
export function suggestionLine(kind: ObjectKind, names: readonly string[]): string {
  return names.length > 0 ? `\n  Did you mean the ${kind} ${names.join(" or ")}?` : "";
}

function unique(names: readonly string[]): string[] {
  return [...new Set(names)];
}
