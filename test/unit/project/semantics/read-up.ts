import { composeServiceLabel } from "../../../../src/api/syntax/compose-labels.ts";
import type { ContainerSpecJson, ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import { noContext, type UpContext } from "../../../../src/project/semantics/draft.ts";
import { readStack } from "../../../../src/project/semantics/read-stack.ts";
import { having, type Parts, partOf } from "../../../support/tables.ts";

export const amd = { hostname: "n1", architecture: "x86_64" };
export const arm = { hostname: "n2", architecture: "aarch64" };

/** The keys of the services a, b and c besides an image, the cluster, and further sections of the file. */
export type Project = [
  services: string | string[],
  context?: Partial<UpContext>,
  sections?: string,
];

/** Reads the stack `s` for `skep deploy`. No other file exists, and no variable but SET. */
export function readUp([services, given, sections = ""]: Project) {
  const lines = [services].flat().map((keys, at) => `  ${"abc"[at]}: {image: x, ${keys}}`);
  const text = ["services:", ...lines, sections].join("\n");
  const context = { ...noContext, stack: "s", nodes: [amd, arm], ...given };
  const { model, problems } = readStack(
    [{ file: "f", text }],
    "/p",
    (name) => (name === "SET" ? "1" : undefined),
    { readBytes: () => undefined },
    "up",
    context,
  );
  problems.refuseDropped();
  return {
    model,
    context,
    a: model.services.find(({ name }) => name === "a")?.fields,
    facts: model.up?.services.get("a"),
    errors: problems.errors.map(({ message }) => message),
    warnings: problems.warnings.map(({ message }) => message),
  };
}

/** A cluster in which `skep deploy` has created these services. */
export function deployed(container: Parts<ContainerSpecJson> = {}, names = ["a"]) {
  return {
    deployedSpecs: names.map((name) =>
      partOf<ServiceSpecJson>({
        Name: `s_${name}`,
        TaskTemplate: {
          ContainerSpec: {
            ...container,
            Labels: { [composeServiceLabel]: name, ...container.Labels },
          },
        },
      }),
    ),
  };
}

/** A cluster in which `stack deploy` has created the service a. */
export const earlier = {
  deployedSpecs: [partOf<ServiceSpecJson>({ Name: "s_a", TaskTemplate: {} })],
};

/** There is no problem. */
export const quiet = having({ errors: [], warnings: [] });

/** The service a has these fields. */
export const gives = (a: object) => having({ errors: [], a });

/** There are just these warnings. */
export const warns = (...warnings: RegExp[]) => having({ errors: [], warnings });

/** There is just this error. */
export const fails = (error: RegExp) => having({ errors: [error] });
