import { imageContextPrefix } from "../../api/wire/build-session.ts";
import { baseNames, buildsImage } from "../../project/plan/build-order.ts";
import { withOwnNetworks } from "../../project/plan/own-networks.ts";
import { planBuilds, withImageNames } from "../../project/plan/plan-builds.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { Project } from "../project/project.ts";
import { readDockerfile } from "./build-images.ts";

/** Renames a preview stack's networks and built images after the stack, so that it shares none with other stacks. */
export async function previewModel(
  { stack, draft }: Project,
  model: StackModel,
): Promise<StackModel> {
  return withOwnNetworks(stack, await withStackScopedImages(stack, model, !draft));
}

async function withStackScopedImages(
  stack: string,
  model: StackModel,
  hasDockerfiles: boolean,
): Promise<StackModel> {
  const builds = planBuilds(stack, model);
  const builderOf = (image = "") => builds.find((build) => buildsImage(build, image))?.services[0];
  // Without `image`, a built service gets the default image name, which includes the stack's name.
  const withoutImages = model.services.map(({ fields: { image: _, ...fields }, ...rest }) => ({
    ...rest,
    fields,
  }));
  const scopedImageNames = new Map(
    withImageNames(stack, { ...model, services: withoutImages }).services.map(
      ({ name, fields }) => [name, fields.image],
    ),
  );
  const services = model.services.map(async (service) => {
    const { name, fields, build } = service;
    const builtBy = build ? name : builderOf(fields.image);
    const image = scopedImageNames.get(builtBy ?? "");
    const renamed = image === undefined ? service : { ...service, fields: { ...fields, image } };
    if (build === undefined) return renamed;
    // The build itself reports a missing Dockerfile.
    const text = hasDockerfiles
      ? await readDockerfile({ settings: build }).then(String, () => "")
      : "";
    // Redirect base images that another service builds to that service, since their names have changed.
    const bases = [
      ...baseNames(text, build.args).map((base) => [base, imageContextPrefix + base]),
      ...Object.entries(build.additional_contexts ?? {}),
    ];
    const contexts = bases.flatMap(([key = "", value = ""]) => {
      const builder = builderOf(value.split(imageContextPrefix)[1]);
      if (builder !== undefined && builder !== name) return [[key, `service:${builder}`]];
      const isDeclaredContext = build.additional_contexts?.[key] === value;
      return isDeclaredContext ? [[key, value]] : [];
    });
    return {
      ...renamed,
      build: { ...build, tags: [], additional_contexts: Object.fromEntries(contexts) },
    };
  });
  return { ...model, services: await Promise.all(services) };
}
