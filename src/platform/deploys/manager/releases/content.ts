import { isDeepStrictEqual } from "node:util";
import { failedPrecondition, invalidArgument } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { FileSource } from "../../../../gen/skep/FileSource.ts";
import type { NetworkSpec } from "../../../../gen/skep/NetworkSpec.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseOrigin } from "../../../../gen/skep/ReleaseOrigin.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { FileSpec, FileTable } from "../../../../manager/common/file-references.ts";
import { specName } from "../../../../model/object-name.ts";
import { hasSucceeded, stackOfSpec } from "../../../../model/releases.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { inputsOf, withPreviousInputs } from "../../../variables/manager/release-inputs.ts";
import { dependsOnConditions } from "./evaluate-step.ts";
import { findRelease, noReleases } from "./retention.ts";

const objectsMax = 1_000;

/** A secret or config, either with its data or as the id of a stored version. */
export type FileContent = {
  readonly table: FileTable;
  readonly name: string;
  /** The deploy's own content is stale, and `spec` has the current one. */
  readonly isKept?: boolean;
} & (
  | { readonly spec: FileSpec; readonly sources?: readonly FileSource[] }
  | { readonly id: string }
);

/**
 * The desired contents of a release (one deploy or rollback of a stack). Service specs refer to other objects by name.
 */
export interface Content {
  readonly origin: ReleaseOrigin | null;
  /** The number of the release that a rollback restores, or 0 for a deploy. */
  readonly rollbackTo: number;
  readonly services: readonly ReleaseStep[];
  /** For a rollback, the services that ran to completion in the target release. */
  readonly completed: readonly string[];
  readonly networks: readonly NetworkSpec[];
  readonly files: readonly FileContent[];
}

/**
 * Derives the contents from a request. `releases` are the stack's, newest first. Throws INVALID_ARGUMENT, NOT_FOUND or
 * FAILED_PRECONDITION.
 */
export function contentOf(request: CreateReleaseRequest, releases: readonly Release[]): Content {
  if (request.isRollback) return rollbackContent(request, releases);
  const { networks, secrets, configs } = request;
  const origin = request.isTransient
    ? request.origin
    : withPreviousInputs(request.origin, releases.find(hasSucceeded));
  const services = request.services.map((step) => ({ ...step, name: specName(step.spec) }));
  checkObjects(
    request.stack,
    "service",
    services.map(({ spec }) => spec),
  );
  checkObjects(request.stack, "network", networks);
  checkObjects(request.stack, "secret", secrets);
  checkObjects(request.stack, "config", configs);
  if (services.length === 0 && !request.isTransient)
    throw invalidArgument("a release needs a service");
  checkOrder(services);
  const filesOf = (table: FileTable, specs: readonly FileSpec[]) =>
    specs.map((spec) => ({ table, name: specName(spec), spec }));
  const files = [...filesOf("secret", secrets), ...filesOf("config", configs)];
  return { origin, rollbackTo: 0, services, completed: [], networks, files };
}

/** Whether two releases have the same services and the same secret and config versions. */
export function haveSameContent(a: Release, b: Release): boolean {
  const servicesOf = ({ steps }: Release) => steps.filter(({ spec }) => spec);
  const restOf = (release: Release) => [
    new Map(
      servicesOf(release).map(({ name, dependsOn, buildKey }) => [name, [dependsOn, buildKey]]),
    ),
    new Set(release.files.map(({ id }) => id)),
  ];
  // Ignore `forceUpdate`, which is only a restart counter.
  const settingsOf = (spec: ServiceSpec | null | undefined) =>
    spec && { ...spec, task: spec.task && { ...spec.task, forceUpdate: 0 } };
  const others = new Map(servicesOf(b).map(({ name, spec }) => [name, spec]));
  return (
    isDeepStrictEqual(restOf(a), restOf(b)) &&
    servicesOf(a).every(({ name, spec }) =>
      sameServiceSpec(settingsOf(spec), settingsOf(others.get(name))),
    )
  );
}

/**
 * Picks the release to roll back to. Without a number, repeated rollbacks go progressively further back, never to a
 * release that was rolled back from. Releases identical to the current one are skipped; they arise when the old files
 * are redeployed after a failed deploy.
 */
function rollbackTarget(
  { stack, rollbackTo }: Pick<CreateReleaseRequest, "stack" | "rollbackTo">,
  releases: readonly Release[],
): Release {
  if (rollbackTo > 0) {
    const named = findRelease(releases, stack, rollbackTo);
    if (hasSucceeded(named)) return named;
    const message = `release ${rollbackTo} of stack ${stack} has failed; \`skep stack history ${stack}\` shows those that have succeeded`;
    throw failedPrecondition(message);
  }
  if (releases.length === 0) throw noReleases(stack);
  const good = releases.filter(hasSucceeded);
  const [current] = good;
  // If a failed release could not be fully undone, first restore the last good one.
  const failed = releases.filter(({ number }) => number > (current?.number ?? 0));
  const hasUnrestoredService = failed.some(({ steps }) => steps.some(({ isNotBack }) => isNotBack));
  if (current && hasUnrestoredService) return current;
  // If the current release is itself a rollback, continue from the release that it restored.
  const found =
    current &&
    good.find(
      (release) =>
        release.number < (current.rollbackTo || current.number) &&
        !haveSameContent(release, current),
    );
  if (found !== undefined) return found;
  const message = `stack ${stack} keeps no good release from before the present one; see \`skep stack history ${stack}\``;
  throw failedPrecondition(message);
}

function rollbackContent(request: CreateReleaseRequest, releases: readonly Release[]): Content {
  const { origin } = request;
  const earlier = rollbackTarget(request, releases);
  // The release right after the target has recorded which services had completed by then.
  const following = releases.findLast(({ number }) => number > earlier.number);
  const names = new Map(earlier.networks.map(({ id, name }) => [id, name]));
  const { gitCommit = "", files = [], compose = "", place } = earlier.origin ?? {};
  return {
    origin: origin && {
      ...origin,
      gitCommit,
      files,
      compose,
      ...(place && { place }),
      ...inputsOf(earlier),
    },
    rollbackTo: earlier.rollbackTo || earlier.number,
    services: earlier.steps.flatMap((step) =>
      step.spec === null
        ? []
        : { ...step, spec: withNetworks(step.spec, (id) => names.get(id) ?? id) },
    ),
    completed:
      following?.steps.flatMap(({ name, hadCompleted }) => (hadCompleted ? name : [])) ?? [],
    networks: earlier.networks.flatMap(({ spec }) => spec ?? []),
    files: earlier.files.map(({ table, name, id }) => ({ table: table as FileTable, name, id })),
  };
}

/** Maps the targets of the spec's networks. */
export function withNetworks(spec: ServiceSpec, targetOf: (target: string) => string): ServiceSpec {
  if (spec.task === null) return spec;
  const networks = spec.task.networks.map((network) => ({
    ...network,
    target: targetOf(network.target),
  }));
  return { ...spec, task: { ...spec.task, networks } };
}

type Named = Parameters<typeof stackOfSpec>[0];

function checkObjects(stack: string, noun: string, specs: readonly Named[]): void {
  if (specs.length > objectsMax)
    throw invalidArgument(`a release may have ${objectsMax} ${noun}s at most`);
  const names = new Set<string>();
  for (const spec of specs) {
    const name = specName(spec);
    if (stackOfSpec(spec) !== stack)
      throw invalidArgument(`${noun} ${name} lacks the label of stack ${stack}`);
    if (names.has(name.toLowerCase())) throw invalidArgument(`${noun} ${name} is defined twice`);
    names.add(name.toLowerCase());
  }
}

function checkOrder(services: readonly ReleaseStep[]): void {
  const earlier = new Set<string>();
  for (const { name, dependsOn } of services) {
    for (const { service, condition } of dependsOn) {
      if (!earlier.has(service))
        throw invalidArgument(`service ${name} depends on ${service}, which must come before it`);
      if (!dependsOnConditions.includes(condition)) {
        throw invalidArgument(
          `service ${name}: "${condition}" is not one of ${dependsOnConditions.join(", ")}`,
        );
      }
    }
    earlier.add(name);
  }
}
