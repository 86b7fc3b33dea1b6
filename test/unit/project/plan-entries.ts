import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { noContext } from "../../../src/project/semantics/draft.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { checkDroppedEntries } from "../../../src/project/specs/dropped-entries.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { type Parts, partOf } from "../../support/tables.ts";

export interface Deploy {
  /** The keys of the service a, besides an image; one text for each compose file. */
  readonly keys: string | readonly string[];
  readonly purpose?: "up" | "deploy";
  readonly running?: Parts<ServiceSpecJson>;
  readonly variables?: Readonly<Record<string, string>>;
  /** For a change of variables: the values with which a release has recorded the files. */
  readonly recorded?: Readonly<Record<string, string>>;
}

export interface Outcome {
  readonly refusal: string;
  readonly warnings: readonly string[];
  readonly spec?: ServiceSpecJson | undefined;
}

/** Takes the stack `s` through the same checks as a deploy, up to the spec of its service. */
export function planEntries(deploy: Deploy): Outcome {
  const { keys, purpose = "up", variables = {}, recorded } = deploy;
  const sources = [keys]
    .flat()
    .map((text, index) => ({ file: `f${index}`, text: `services: {a: {image: x, ${text}}}` }));
  const running = deploy.running
    ? [partOf<ServiceSpecJson>({ Name: "s_a", ...deploy.running })]
    : [];
  const read = (values: typeof variables) =>
    readStack(sources, "/p", (name) => values[name], { readBytes: () => undefined }, purpose, {
      ...noContext,
      stack: "s",
    });
  const { model, problems } = read(variables);
  try {
    if (recorded === undefined) problems.refuseDropped();
    problems.check();
    const ignored = checkDroppedEntries("s", model, running, recorded && read(recorded).model);
    const ids = { secrets: new Map(), configs: new Map() };
    const [spec] = model.services.map((service) => serviceSpecOf("s", service, model, ids));
    const warnings = [...problems.warnings.map(({ message }) => message), ...ignored];
    return { refusal: "", warnings, spec };
  } catch (error) {
    return { refusal: errorMessage(error), warnings: [] };
  }
}
