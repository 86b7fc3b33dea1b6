import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { fileTables, withFileIds } from "../../../../manager/common/file-references.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withChangedNetworks } from "./changed-networks.ts";

/**
 * Pure: a request of `skep env` with the order, builds, objects and commit of the present release. So a deploy of the
 * same files afterwards finds nothing to change. It adds no service to the release. Other requests stay as they are.
 */
export function withPresentContent(
  view: StoreView,
  request: CreateReleaseRequest,
  present: Release | undefined,
): CreateReleaseRequest {
  const { origin, stack } = request;
  if (!origin?.inputs?.basedOn || !present?.origin) return request;
  const given = new Map(request.services.map((step) => [step.spec?.annotations?.name, step]));
  const services: ReleaseStep[] = [];
  for (const step of present.steps) {
    const running = view.byName("service", step.name)?.spec ?? null;
    if (step.spec === null || stackOfSpec(running) !== stack) continue;
    const changed = given.get(step.name)?.spec;
    const spec = changed ? withGivenFiles(changed, request) : running;
    services.push({
      ...step,
      spec,
      buildKey: spec?.task?.container?.image === step.image ? step.buildKey : "",
      dependsOn: step.dependsOn.filter(({ service }) =>
        services.some(({ name }) => name === service),
      ),
    });
  }
  const untouched = services.flatMap(({ name }) => (given.has(name) ? [] : name));
  const otherFiles = (table: "secret" | "config") =>
    present.files
      .flatMap((file) => (file.table === table ? file.name : []))
      .filter((name) => stackOfSpec(view.byName(table, name)?.spec) === stack)
      .filter(
        (name) => !request[`${table}s`].some(({ annotations }) => annotations?.name === name),
      );
  const { user, requestId, inputs, compose } = origin;
  return {
    ...request,
    origin: { ...present.origin, user, requestId, inputs, compose },
    services,
    networks: withChangedNetworks(present.networks, request.networks, services),
    secrets: [
      ...request.secrets,
      ...otherFiles("secret").flatMap((name) => view.byName("secret", name)?.spec ?? []),
    ],
    configs: [
      ...request.configs,
      ...otherFiles("config").flatMap((name) => view.byName("config", name)?.spec ?? []),
    ],
    untouchedServices: [...request.untouchedServices, ...untouched],
    keptServices: [...request.keptServices, ...untouched],
  };
}

/** Pure: the spec without the IDs of the secrets and configs that the request changes, so that it gets their new versions. */
export function withGivenFiles(spec: ServiceSpec, request: CreateReleaseRequest): ServiceSpec {
  return fileTables.reduce((result, table) => {
    const names = request[`${table}s`].map(({ annotations }) => annotations?.name);
    return withFileIds(result, table, ([id, name]) => (names.includes(name) ? "" : id));
  }, spec);
}
