import type { AdoptionItemJson, AdoptionLineJson } from "../../../api/wire/adoption.ts";
import { sleep } from "../../../base/clock.ts";
import { ClusterError, errorMessage } from "../../../base/errors.ts";
import { newId } from "../../../base/ids.ts";
import type { AdoptionOrderInput } from "../../../gen/skep/AdoptionOrder.ts";
import type { AdoptionReport } from "../../../gen/skep/AdoptionReport.ts";
import { specName } from "../../../model/object-name.ts";
import { badRequest } from "../../http/http-error.ts";
import { queryFlag } from "../../http/query.ts";
import { type Reply, stream } from "../../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../../http/request.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { pollUntilComplete } from "../until-complete.ts";
import { createObjects } from "./cluster-objects.ts";
import { type AdoptionPlan, adoptionItem, planAdoption } from "./plan-adoption.ts";

/** Short, because the service is down during the final adoption run. */
const pollMs = 100;
/** How long a node may take to report the volumes that it has copied. */
const reportWaitMs = 60_000;

/** Adoption copies the data of a Compose project or stack from Docker on the nodes' hosts. Not part of Docker's API. */
export const adoptionRoutes: readonly Route[] = [
  { method: "POST", pattern: "/swarm/adopt", cluster: true, handler: adopt },
];

async function adopt({ query, signal }: RestRequest, context: RestContext): Promise<Reply> {
  const project = query.get("name") ?? "";
  if (!/^[a-zA-Z0-9][\w.-]{0,127}$/.test(project)) {
    throw badRequest(
      `${JSON.stringify(project.slice(0, 130))} cannot be the name of a project: "docker compose ls" and "docker stack ls" list them`,
    );
  }
  const { cluster } = context.backend;
  const { nodes } = await cluster.listNodes({ filters: noFilters });
  // A command without `work` only scans the Docker daemon on the node's host.
  const commands = nodes.map(({ id }) => ({ nodeId: id, project }));
  const [scans, { volumes }, { secrets }] = await Promise.all([
    runRound(commands, context, signal),
    cluster.listVolumes({}),
    cluster.listSecrets({ filters: noFilters }),
  ]);
  const managedVolumes = volumes.filter(
    ({ nodeId, policy }) => nodeId && (policy === "follow" || policy === "stay"),
  );
  const plan = planAdoption({
    project,
    mayReadSecrets: queryFlag(query, "secrets"),
    nodes,
    scans,
    homes: new Map(managedVolumes.map(({ id, nodeId }) => [id, nodeId])),
    secretNames: new Set(secrets.map(({ spec }) => specName(spec))),
  });
  if (plan === undefined) throw notFound(project, scans);
  return stream("application/json", lines(executePlan(project, plan, scans, context, signal)));
}

async function* executePlan(
  project: string,
  plan: AdoptionPlan,
  scans: readonly AdoptionReport[],
  context: RestContext,
  signal: AbortSignal,
): AsyncGenerator<AdoptionLineJson> {
  const hosts = scans.filter(({ nodeId }) => plan.work.has(nodeId)).map(({ hostname }) => hostname);
  const noun = plan.kind === "compose" ? "Compose project" : "stack";
  yield {
    Status: `Copying the ${noun} ${project} from Docker on ${hosts.join(", ") || "no host"}`,
  };
  const commands = [...plan.work].map(([nodeId, work]) => ({ nodeId, project, work }));
  const reports = await runRound(commands, context, signal);
  const failures = reports
    .filter(({ error }) => error !== "")
    .map(({ hostname, error }) => adoptionItem("node", hostname, "failed", error));
  for (const Item of [...reports.flatMap(itemsOf), ...failures]) yield { Item };
  for await (const Item of createObjects(context.backend.cluster, plan, reports)) yield { Item };
  for (const Item of [...scans.flatMap(itemsOf), ...plan.items]) yield { Item };
  await waitForVolumeReports(reports, context, signal);
  yield { Done: { Kind: plan.kind } };
}

// The subsequent deploy can find adopted folders and anonymous volumes only once their nodes have reported them.
async function waitForVolumeReports(
  reports: readonly AdoptionReport[],
  { backend, clock }: RestContext,
  signal: AbortSignal,
): Promise<void> {
  const copied = reports
    .flatMap(({ items }) => items)
    .filter(({ kind, outcome }) => kind === "volume" && outcome === "copied");
  const endMs = clock.monotonic() + reportWaitMs;
  for (;;) {
    const { volumes } = await backend.cluster.listVolumes({});
    const unreported = copied.find(
      ({ name }) =>
        !volumes.some((volume) => volume.name === name && volume.state !== "unfinished"),
    );
    if (unreported === undefined) return;
    if (clock.monotonic() > endMs)
      throw new ClusterError(
        "DEADLINE_EXCEEDED",
        `volume ${unreported.name} is copied, but its node has not reported it`,
      );
    await sleep(clock, pollMs, signal);
  }
}

async function* lines(all: AsyncIterable<AdoptionLineJson>): AsyncGenerator<string> {
  try {
    for await (const line of all) yield `${JSON.stringify(line)}\n`;
  } catch (error) {
    yield `${JSON.stringify({ Error: errorMessage(error) } satisfies AdoptionLineJson)}\n`;
  }
}

// Sends commands to nodes and waits for all reports. This terminates because a node aborts a stalled copy.
async function runRound(
  commands: AdoptionOrderInput[],
  { backend, clock, random }: RestContext,
  signal: AbortSignal,
): Promise<AdoptionReport[]> {
  const round = { id: newId(random), orders: commands };
  const poll = () => backend.cluster.checkAdoption(round);
  const { reports } = await pollUntilComplete(poll, clock, signal);
  return reports.toSorted((a, b) => a.hostname.localeCompare(b.hostname, "en"));
}

function itemsOf({ hostname, items }: AdoptionReport): AdoptionItemJson[] {
  return items.map(({ kind, name, outcome, detail }) =>
    adoptionItem(
      kind as AdoptionItemJson["Kind"],
      name,
      outcome as AdoptionItemJson["Outcome"],
      detail,
      hostname,
    ),
  );
}

function notFound(project: string, scans: readonly AdoptionReport[]): ClusterError {
  const scannedHosts = scans.filter(({ survey: scan }) => scan).map(({ hostname }) => hostname);
  const start =
    scannedHosts.length === 0
      ? "no node has found Docker on its host: start it, or name its socket with skepd's option docker-socket"
      : `Docker on ${scannedHosts.join(", ")} has no Compose project or stack ${project}: "docker compose ls --all" and "docker stack ls" list them`;
  const scanErrors = scans.flatMap(({ hostname, error }) =>
    error ? `node ${hostname}: ${error}` : [],
  );
  return new ClusterError("NOT_FOUND", [start, ...scanErrors].join("; "));
}
