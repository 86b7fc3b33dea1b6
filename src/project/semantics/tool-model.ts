import { composeServiceLabel } from "../../api/syntax/compose-labels.ts";
import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import { filesTargetOf } from "../../api/syntax/project-files/marks.ts";
import { temporaryLabel } from "../../api/syntax/temporary-label.ts";
import { objectName, serviceNameOf } from "../names.ts";
import type { StackFile, StackModel, StackService } from "../schema/stack-model.ts";

/** The names of the cluster's secrets and configs. */
export type PresentFiles = Readonly<Record<"secrets" | "configs", readonly string[]>>;

/**
 * Builds a stack with a zero-replica copy of the service `tool`, from which `service run` can start a one-off task.
 * Existing objects are not affected: the names of the copy and its new secrets and configs end in `suffix`, and
 * they are labelled as temporary.
 */
export function toolModel(
  stack: string,
  model: StackModel,
  tool: StackService,
  present: PresentFiles,
  suffix: string,
): StackModel {
  const {
    ports: _ports,
    routes: _routes,
    "x-routes": _xRoutes,
    "x-autoscale": _policy,
    deploy = {},
    ...fields
  } = tool.fields;
  const { resources = {}, placement = {} } = deploy;
  const temporary = { [temporaryLabel]: suffix };
  // Drop aliases, which would divert connections from a service with the same alias.
  const networks = Object.fromEntries(
    Object.entries(fields.networks ?? {}).map(([key, options]) => [
      key,
      { ...options, aliases: [] },
    ]),
  );
  const filesOf = (kind: keyof PresentFiles) =>
    Object.fromEntries(
      (fields[kind] ?? []).map(({ source = "", target }, index): [string, StackFile] => {
        const file = model[kind][source] ?? {};
        const name = objectName(stack, source, file);
        // Reuse deployed secrets, so that passwords match the running services, but upload mounted project files
        // afresh.
        const holdsProjectFiles = filesTargetOf(target)?.use.startsWith("files");
        const reusesDeployed = present[kind].includes(name) && !holdsProjectFiles;
        if (file.external || reusesDeployed) return [source, { name, external: true }];
        const labels = { ...file.labels, ...temporary };
        return [source, { ...file, labels, name: serviceNameOf(stack, `${index}-${suffix}`) }];
      }),
    );
  const service = {
    name: dnsSafeKey(stack, `${tool.name}-${suffix}`),
    dependsOn: [],
    fields: {
      ...fields,
      labels: { [composeServiceLabel]: tool.name, ...fields.labels },
      networks,
      deploy: { resources, placement, replicas: 0, labels: temporary },
    },
  };
  return {
    ...model,
    services: [service],
    secrets: filesOf("secrets"),
    configs: filesOf("configs"),
  };
}
