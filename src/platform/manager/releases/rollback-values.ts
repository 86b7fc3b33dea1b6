import { invalidArgument } from "../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import { type FileSpec, fileTables, withFileIds } from "../../../manager/common/file-references.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { withChangedNetworks } from "../stacks/variables/changed-networks.ts";
import type { Content } from "./content.ts";

/** Pure: the content of a rollback, with the specs and objects into which its client has filled today's variables. */
export function withGivenValues(content: Content, request: CreateReleaseRequest): Content {
  const { inputs, compose = "" } = request.origin ?? {};
  if (!request.isRollback || !inputs) return content;
  const named = <T extends Parameters<typeof stackOfSpec>[0]>(
    specs: readonly T[],
    name: string,
  ) => {
    const found = specs.find((spec) => spec?.annotations?.name === name);
    if (!found || stackOfSpec(found) === request.stack) return found;
    throw invalidArgument(`${name} lacks the label of stack ${request.stack}`);
  };
  const specs = request.services.map(({ spec }) => spec);
  const services = content.services.map((step) => {
    const given = named(specs, step.name);
    if (!given) return step;
    // Without its ID, a reference gets the new version.
    const spec = fileTables.reduce(
      (one, table) =>
        withFileIds(one, table, ([id, name]) =>
          named<FileSpec>(request[`${table}s`], name) ? "" : id,
        ),
      given,
    );
    return {
      ...step,
      spec,
      buildKey: spec.task?.container?.image === step.image ? step.buildKey : "",
    };
  });
  const networks = request.networks.flatMap(
    (spec) => named([spec], spec.annotations?.name ?? "") ?? [],
  );
  return {
    ...content,
    origin: content.origin && { ...content.origin, inputs, compose },
    services,
    networks: withChangedNetworks(
      content.networks.map((spec) => ({ spec })),
      networks,
      services,
    ),
    files: content.files.map((file) => {
      const { table, name } = file;
      const spec = named<FileSpec>(request[`${table}s`], name);
      return spec ? { table, name, spec } : file;
    }),
  };
}
