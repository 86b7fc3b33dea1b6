import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { ReleaseRequestJson } from "../../api/wire/release.ts";
import { configText } from "../export/print-config.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { networkRequests } from "../specs/stack-objects.ts";
import { changesService, type StackPlan } from "./plan-stack.ts";
import { inReleaseOrder } from "./release-order.ts";
import { type BuiltStack, imageOf } from "./resolve-images.ts";

/**
 * The request for a release (one numbered deploy) that executes the plan. `logins` has registry credentials by image.
 */
export function releaseContent(
  stack: string,
  plan: StackPlan,
  { model, images }: BuiltStack,
  logins?: ReadonlyMap<string, string>,
): ReleaseRequestJson {
  const Services = [];
  for (const { spec, present, changes, dependsOn } of inReleaseOrder(plan.services)) {
    const image = spec.Labels[imageLabel] ?? "";
    Services.push({
      // Resend an unchanged spec verbatim. Another client may have encoded the same settings differently, and any
      // difference would replace the tasks.
      Spec: present !== undefined && changes.length === 0 ? present.Spec : spec,
      DependsOn: dependsOn.flatMap(({ service, condition }) =>
        condition === undefined ? [] : { Service: service, Condition: condition },
      ),
      RegistryAuth: logins?.get(image) ?? logins?.get(imageOf(spec)) ?? "",
      BuildKey: images.get(image)?.key ?? "",
    });
  }
  const needed = plan.services
    .filter(changesService)
    .flatMap(({ dependsOn }) => dependsOn.filter(({ condition }) => condition === undefined));
  const Needed = [...new Set(needed.map(({ service }) => service))];
  return {
    Services,
    ...(Needed.length > 0 && { Needed }),
    Networks: networkRequests(stack, model),
    Secrets: plan.secrets.map(({ request }) => request),
    Configs: plan.configs.map(({ request }) => request),
    Compose: releasedText(model),
  };
}

/** The compose text that is stored with a release for display. */
export function releasedText(model: StackModel): string {
  return configText(withoutBuildInputs(model));
}

// Strip build arguments: they may be tokens, and the text is stored. Secret data is never printed.
function withoutBuildInputs(model: StackModel): StackModel {
  const services = model.services.map((service) => {
    if (service.fields.build === undefined) return service;
    const { context, dockerfile, target } = service.build ?? {};
    return { ...service, fields: { ...service.fields, build: { context, dockerfile, target } } };
  });
  return { ...model, services };
}
