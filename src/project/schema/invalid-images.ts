import { referenceFault } from "../../api/syntax/image-reference.ts";
import { type Problem, ProblemsError } from "../problems.ts";
import { locationOf, type ProjectService } from "./project.ts";
import type { StackModel } from "./stack-model.ts";

/**
 * Finds the malformed image names. They are no errors of the files: a deploy of one service must work although the
 * variable in another's tag is not set.
 */
export function findInvalidImages(
  services: readonly ProjectService[],
): Pick<StackModel, "invalidImages"> {
  const invalidImages = services.flatMap((service) => {
    const { image } = service.fields;
    const fault = image && referenceFault(image);
    if (!fault) return [];
    const message = `services.${service.name}.image "${image.slice(0, 300)}" is not valid: ${fault}`;
    return { image, problem: { location: locationOf(service, "image"), message } };
  });
  return invalidImages.length > 0 ? { invalidImages } : {};
}

/** Throws a ProblemsError if one of the model's services has a malformed image name. */
export function checkImageNames({ services, invalidImages = [] }: StackModel): void {
  const problems: Problem[] = invalidImages.flatMap(({ image, problem }) =>
    services.some(({ fields }) => fields.image === image) ? problem : [],
  );
  if (problems.length > 0) throw new ProblemsError(problems);
}
