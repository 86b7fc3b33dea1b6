import { invalidArgument } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import {
  type FileSpec,
  withPlaceholderFileIds,
} from "../../../../manager/common/file-references.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { validateServiceSpec } from "../../../../model/validate/service.ts";
import { withoutChangedFileIds } from "../../../variables/manager/based-request.ts";
import { withChangedNetworks } from "../../../variables/manager/changed-networks.ts";
import type { Content } from "./content.ts";

type StackObjectSpec = Parameters<typeof stackOfSpec>[0];

/**
 * Overlays a rollback's contents with the specs that the client sent. Those carry the current values of variables, or
 * the manual edits to services that `--keep-changes` preserves.
 */
export function withClientOverrides(content: Content, request: CreateReleaseRequest): Content {
  const inputs = request.origin?.inputs;
  const compose = request.origin?.compose || content.origin?.compose || "";
  if (!request.isRollback || !(inputs || request.rollbackOptions)) return content;
  const checkStackLabel = (spec: StackObjectSpec): void => {
    if (stackOfSpec(spec) !== request.stack)
      throw invalidArgument(`${specName(spec)} lacks the label of stack ${request.stack}`);
  };
  const findByName = <T extends StackObjectSpec>(specs: readonly T[], name: string) => {
    const found = specs.find((spec) => spec?.annotations?.name === name);
    if (found) checkStackLabel(found);
    return found;
  };
  const specs = request.services.map(({ spec }) => spec);
  const services = content.services.map((step) => {
    const override = findByName(specs, step.name);
    if (!override) return step;
    validateServiceSpec(withPlaceholderFileIds(override));
    const spec = withoutChangedFileIds(override, request);
    return {
      ...step,
      spec,
      buildKey: spec.task?.container?.image === step.image ? step.buildKey : "",
    };
  });
  const networks = request.networks.filter(({ annotations }) => annotations);
  for (const network of networks) checkStackLabel(network);
  return {
    ...content,
    origin: content.origin && { ...content.origin, ...(inputs && { inputs, compose }) },
    services,
    networks: withChangedNetworks(
      content.networks.map((spec) => ({ spec })),
      networks,
      services,
    ),
    files: content.files.map((file) => {
      const { table, name } = file;
      const spec = findByName<FileSpec>(request[`${table}s`], name);
      return spec ? { table, name, spec } : file;
    }),
  };
}
