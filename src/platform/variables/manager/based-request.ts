import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { fileTables, withFileIds } from "../../../manager/common/file-references.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { withChangedNetworks } from "./changed-networks.ts";

/**
 * Completes a `skep env` request with the step order, builds, objects and commit of the current release, so that
 * redeploying the same files afterwards is a no-op. Never adds a service. Other requests are returned unchanged.
 */
export function withCurrentContent(
  view: StoreView,
  request: CreateReleaseRequest,
  current: Release | undefined,
): CreateReleaseRequest {
  const { origin, stack } = request;
  // Only `skep env` sets `basedOn`, the number of the release whose variables it changes.
  if (!origin?.inputs?.basedOn || !current?.origin) return request;
  const requestedSteps = new Map(
    request.services.map((step) => [step.spec?.annotations?.name, step]),
  );
  const services: ReleaseStep[] = [];
  for (const step of current.steps) {
    const running = view.byName("service", step.name)?.spec ?? null;
    if (step.spec === null || stackOfSpec(running) !== stack) continue;
    const changed = requestedSteps.get(step.name)?.spec;
    const spec = changed ? withoutChangedFileIds(changed, request) : running;
    services.push({
      ...step,
      spec,
      buildKey: spec?.task?.container?.image === step.image ? step.buildKey : "",
      dependsOn: step.dependsOn.filter(({ service }) =>
        services.some(({ name }) => name === service),
      ),
    });
  }
  const untouched = services.flatMap(({ name }) => (requestedSteps.has(name) ? [] : name));
  const otherFiles = (table: "secret" | "config") =>
    current.files
      .flatMap((file) => (file.table === table ? file.name : []))
      .filter((name) => stackOfSpec(view.byName(table, name)?.spec) === stack)
      .filter(
        (name) => !request[`${table}s`].some(({ annotations }) => annotations?.name === name),
      );
  const { user, requestId, inputs, compose } = origin;
  return {
    ...request,
    origin: { ...current.origin, user, requestId, inputs, compose },
    services,
    networks: withChangedNetworks(current.networks, request.networks, services),
    secrets: [
      ...request.secrets,
      ...otherFiles("secret").flatMap((name) => view.byName("secret", name)?.spec ?? []),
    ],
    configs: [
      ...request.configs,
      ...otherFiles("config").flatMap((name) => view.byName("config", name)?.spec ?? []),
    ],
    // The first list protects the services from pruning, and the second from being updated.
    untouchedServices: [...request.untouchedServices, ...untouched],
    keptServices: [...request.keptServices, ...untouched],
  };
}

/** Clears the ids of the secrets and configs that the request changes, so that they resolve to the new versions. */
export function withoutChangedFileIds(
  spec: ServiceSpec,
  request: CreateReleaseRequest,
): ServiceSpec {
  return fileTables.reduce((result, table) => {
    const names = request[`${table}s`].map(({ annotations }) => annotations?.name);
    return withFileIds(result, table, ([id, name]) => (names.includes(name) ? "" : id));
  }, spec);
}
