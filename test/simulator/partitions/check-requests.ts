import type { Service } from "../../../src/gen/skep/Service.ts";
import { type Run, runName } from "./ground.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";

const avoidMs = 5_000;
/** Includes the time until a path that was broken is trusted again. */
const preferMs = 10_000;
const avoidLowMtuMs = 30_000;

/** Checks the balancing rules of every host, as if it sent a request to each backend of each service. */
export function checkRequests(witness: Witness): void {
  for (const service of witness.services) {
    if (service.spec?.replicatedJob) continue;
    const wanted = witness.ground
      .running(service.id)
      .filter((run) => !run.hungAtMs && !witness.isUnwanted(run));
    for (const client of witness.hosts) {
      if (witness.ground.isOn(client.name) && witness.isMember(client.name))
        checkClient(witness, client, service, wanted);
    }
  }
}

function checkClient(
  witness: Witness,
  client: SimHost,
  { id, spec }: Service,
  wanted: readonly Run[],
): void {
  const { ground } = witness;
  const reaches = (run: Run) => ground.passes("large data", client.name, run.host);
  const backends = client.backends
    .filter(({ serviceId }) => serviceId === id)
    .flatMap(({ taskId }) => ground.runs.findLast(({ task }) => task.id === taskId) ?? []);
  checkUnwatched(witness, client, backends, wanted.filter(reaches));
  const isForwarded = (run: Run) => forwards(witness, run, client);
  const failing = backends.filter((run) => (run.end && !isForwarded(run)) || !reaches(run));
  if (backends.length > 0 && failing.length === 0) return;
  const describe = (run: Run | undefined) =>
    run
      ? `requests fail: ${client.name} sends them to ${runName(run)}, which ${run.end ? `has ${run.end}` : "it cannot reach"}`
      : `requests fail: ${client.name} has no backend for ${spec?.annotations?.name}`;
  if (witness.hasOnlyControlFaults && !witness.changed.has(id)) {
    witness.tolerate(0, `${describe(failing[0])}, though only the control plane was hit`);
    return;
  }
  const stopped = failing.find((run) => run.end === "stopped" && witness.isMember(run.host));
  if (witness.hasOnlyControlFaults && stopped)
    witness.tolerate(0, `${describe(stopped)}, though only the control plane was hit`);
  // Without a daemon, nothing changes a host's rules.
  if (ground.away.has(client.name)) return;
  const hearsOf = (run: Run) => witness.isInTouch(client.name) && witness.isInTouch(run.host);
  const isKnown = (run: Run) =>
    hearsOf(run) ||
    [...client.assignments.endpoint.values()].some(
      (one) => one.taskId === run.task.id && (one.serving || one.servesIfReachable),
    );
  if (!wanted.some((run) => reaches(run) && isKnown(run))) return;
  if (backends.length === 0) witness.tolerate(avoidMs, describe(undefined));
  for (const run of failing) {
    if (run.end === "stopped" && hearsOf(run)) witness.tolerate(0, describe(run));
    else if (!reaches(run) && ground.passes("data", client.name, run.host))
      witness.tolerate(avoidLowMtuMs, `${describe(run)}, behind a low MTU`);
    // Only the leader can tell that a container has ended on another host that answers.
    else if (!reaches(run) || run.host === client.name || hearsOf(run))
      witness.tolerate(avoidMs, describe(run));
  }
}

function checkUnwatched(
  witness: Witness,
  { name }: SimHost,
  backends: readonly Run[],
  reached: readonly Run[],
): void {
  const isWatched = ({ host, task }: Run) =>
    witness.isInTouch(host) && witness.view.get("task", task.id)?.desiredState === "RUNNING";
  if (!witness.isInTouch(name) || !reached.some(isWatched)) return;
  for (const run of backends) {
    if (witness.view.get("node", run.host)?.status?.state === "DOWN")
      witness.tolerate(preferMs, `${name} uses ${runName(run)}, which nobody watches`);
  }
}

/** Whether the kernel of the run's host passes the client's requests on to the backends of that host. */
function forwards(
  { ground, hosts, world }: Witness,
  { task, host }: Run,
  client: SimHost,
): boolean {
  const endpoints = hosts.find(({ name }) => name === host)?.assignments.endpoint.values() ?? [];
  const isForwarded =
    ground.sandboxes.has(task.id) &&
    [...endpoints].some(
      ({ taskId, forwarding }) => taskId === task.id && forwarding?.nodeIds.includes(client.name),
    );
  if (isForwarded) world.count("request forwarded by a stopped task");
  return isForwarded;
}
