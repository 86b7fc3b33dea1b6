import { autoscaleLabel } from "../../api/syntax/autoscale/policy.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { describeStorage } from "../../api/syntax/storage-path.ts";
import { isRollbackAbandoned, isUpdatePaused } from "../../api/wire/reasons.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { afterReview } from "../../operations/guard/guarded-writes.ts";
import { keptFileLines } from "../../operations/plan/kept-files.ts";
import {
  requirePortAddresses,
  withExplicitHostIps,
} from "../../operations/services/bound-ports.ts";
import { delegateRegistryLogins } from "../../operations/stacks/delegate-logins.ts";
import { canFailPermanently } from "../../operations/wait/jobs.ts";
import { releaseGraceMs } from "../../operations/wait/outcome.ts";
import { removeService } from "../../operations/wait/unconfirmed-stops.ts";
import { waitForService } from "../../operations/wait/wait.ts";
import { waitForDependencies } from "../../operations/wait/wait-for-dependencies.ts";
import { withVersions } from "../../project/plan/file-versions.ts";
import { checkOrphans, findHandoverPath } from "../../project/plan/handovers.ts";
import {
  changesService,
  type ServiceStep,
  type StackPlan,
  specToSend,
} from "../../project/plan/plan-stack.ts";
import { formatUserError, type Session } from "../session.ts";

export interface DeployOptions {
  readonly prune: boolean;
  readonly withRegistryAuth: boolean;
  readonly detach: boolean;
  /** Whether the outcome of jobs is awaited in spite of `detach`. */
  readonly awaitsJobs?: boolean;
  readonly quiet: boolean;
  /** Maximum time to wait for each dependency, and with `detach` for the jobs. */
  readonly waitTimeoutMs: number;
  /** The user has chosen that time, so a blocked dependency does not end the wait earlier. */
  readonly hasOwnTimeout?: boolean;
  /** Request options from the change guard, added to each write. */
  readonly extras?: RequestExtras;
}

/**
 * Executes a plan: removes services first, then creates networks, secrets and configs, and deploys services in the
 * order of their dependencies.
 */
export async function deployStack(
  session: Session,
  plan: StackPlan,
  options: DeployOptions,
): Promise<void> {
  await requirePortAddresses(
    session.client,
    plan.services.map(({ spec }) => spec),
  );
  const orphanWarnings = options.prune ? [] : checkOrphans(plan);
  for (const warning of [...plan.warnings, ...orphanWarnings]) session.warn(warning);
  // This may be refused, so it comes before all other changes.
  for (const name of plan.toEncrypt ?? []) {
    session.print(`Encrypting network ${name}`);
    const body = { Encrypted: true };
    await session.client.networks.update(name, body);
  }
  if (options.prune) {
    for (const { ID, Spec } of plan.orphans) {
      session.print(`Removing service ${Spec.Name}`);
      await removeService(session, ID, Spec.Name, options.extras).catch(ignoring(404));
    }
  }
  for (const network of plan.networks) {
    session.print(`Creating network ${network.Name}`);
    await session.client.networks.create(network);
  }
  const ids = {
    secrets: await putFiles(session, "secret", plan, options.extras),
    configs: await putFiles(session, "config", plan),
  };
  const graceMs = options.hasOwnTimeout ? {} : releaseGraceMs;
  const deployed = new Map<string, string>();
  const steps = plan.services.map((step) => withVersions(step, ids));
  const stopped = new Map<string, ServiceJson>();
  for (const [index, step] of steps.entries()) {
    await waitForDependencies(session, step, deployed, options.waitTimeoutMs, graceMs);
    if (session.interrupted.aborted) {
      throw new Error(`interrupted: service ${step.name} and those after it were not deployed`);
    }
    await stopHandoverSources(session, step, steps.slice(index + 1), stopped);
    // `present` is the deployed service. Stopping it has changed its version.
    const stoppedService = stopped.get(step.name);
    deployed.set(
      step.name,
      await putService(
        session,
        stoppedService ? { ...step, present: stoppedService } : step,
        options,
      ),
    );
  }
  const { quiet, detach, awaitsJobs = false } = options;
  const untilMs = detach ? session.now() + options.waitTimeoutMs : undefined;
  // Jobs come first, because other services may never become healthy after a job has failed.
  const jobs = steps.filter(canFailPermanently);
  const others = steps.filter((step) => !canFailPermanently(step));
  const awaited = detach
    ? jobs.filter((job) => awaitsJobs && changesService(job))
    : [...jobs, ...others];
  for (const { name } of awaited) {
    if (detach && !quiet) session.print(`Waiting for job ${name}`);
    await waitForService(session, deployed.get(name) ?? name, { quiet, untilMs });
  }
}

// Returns the IDs of all secrets or configs by name.
async function putFiles(
  session: Session,
  noun: "secret" | "config",
  plan: StackPlan,
  extras?: RequestExtras,
): Promise<Map<string, string>> {
  const ids = new Map<string, string>();
  for (const { request, present: current } of plan[`${noun}s`]) {
    const { Name } = request;
    if (current === undefined) {
      session.print(`Creating ${noun} ${Name}`);
      const { ID } = await session.client[`${noun}s`].create(request, extras);
      ids.set(Name, ID);
      continue;
    }
    ids.set(Name, current.id);
    // Equal content is sent too, so that the leader knows what was deployed last.
    const query = { ...extras, version: current.version };
    // The response has a body only if the data differs.
    const version = await session.client[`${noun}s`]
      .update(current.id, request, query)
      .catch((error: unknown) => {
        throw new Error(`failed to update ${noun} ${Name}: ${formatUserError(error)}`);
      });
    if (!version?.ID) continue;
    ids.set(Name, version.ID);
    for (const line of keptFileLines(version.Kept ? [{ Kind: noun, Name }] : [], plan))
      session.print(line);
    if (!version.Changed) continue;
    session.print(`Updating ${noun} ${Name}`);
    for (const name of version.UpdatedServices) session.print(`Updating its user ${name}`);
    for (const warning of version.Warnings) session.warn(warning);
  }
  return ids;
}

async function putService(
  session: Session,
  step: ServiceStep,
  options: DeployOptions,
): Promise<string> {
  const { name, spec, present: current, changes, runsAgain } = step;
  const image = spec.TaskTemplate.ContainerSpec?.Image ?? "";
  await delegateRegistryLogins(session, spec.Labels[stackLabel] ?? "", [image]);
  const headers = options.withRegistryAuth ? await registryAuthHeaders(image) : {};
  if (current === undefined) {
    session.print(`Creating service ${name}`);
    const created = await session.client.services.create(spec, {
      headers: { ...headers, ...options.extras?.headers },
    });
    for (const warning of created.Warnings ?? []) session.warn(warning);
    return created.ID;
  }
  // An update without changes is needed to send new registry credentials to the nodes.
  const sendsCredentials = Object.keys(headers).length > 0;
  // It also clears the status of an abandoned rollback, which the wait would take for a failure of this deploy.
  if (!changesService(step) && !sendsCredentials && !isRollbackAbandoned(current)) {
    if (current.Stopped) await session.client.services.start(current.ID);
    session.print(current.Stopped ? `Starting service ${name}` : `Service ${name} is up to date`);
    return current.ID;
  }
  const verb =
    changes.length === 0 && isUpdatePaused(current) ? "Resuming the update of" : "Updating";
  session.print(
    runsAgain
      ? `Running service ${name} again, because it has failed`
      : `${verb} service ${name} (id: ${current.ID})`,
  );
  const body = withExplicitHostIps(specToSend(step), current.Spec);
  const { Warnings } = await session.client.services.update(current.ID, body, {
    version: current.Version.Index,
    registryAuthFrom: "spec",
    headers: { ...headers, ...options.extras?.headers },
  });
  for (const warning of Warnings ?? []) session.warn(warning);
  return current.ID;
}

/**
 * If storage moves from a not yet updated service to `destination`, scales that service to 0 first, so that both do not
 * write at once. Records its new state in `stopped`.
 */
async function stopHandoverSources(
  session: Session,
  destination: ServiceStep,
  later: readonly ServiceStep[],
  stopped: Map<string, ServiceJson>,
): Promise<void> {
  for (const source of later) {
    const path = findHandoverPath(destination, source);
    if (path === undefined || source.present === undefined || stopped.has(source.name)) continue;
    const { ID, Spec, Version } = source.present;
    const description = `service ${source.name}, which hands ${describeStorage(path)} to ${destination.name}`;
    if (Spec.Mode.Replicated === undefined || autoscaleLabel in Spec.Labels) {
      session.warn(
        `${description}, may write it until its own update has ended; \`skep deploy\` stops it first`,
      );
      continue;
    }
    session.print(`Stopping ${description}`);
    await session.client.services.update(
      ID,
      { ...Spec, Mode: { Replicated: { Replicas: 0 } } },
      { ...afterReview({}, []), version: Version.Index, registryAuthFrom: "spec" },
    );
    stopped.set(source.name, await session.client.services.inspect(ID));
  }
}
