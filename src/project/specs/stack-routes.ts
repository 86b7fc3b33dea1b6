import { withFileNames } from "../../api/syntax/routes/route-files.ts";
import { objectName } from "../names.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";

export function writtenRoutes({ fields }: StackService): string[] {
  return [...(fields.routes ?? []), ...(fields["x-routes"] ?? [])];
}

/** Pure: the service's routes, in which each key of a secret or config has become its name. Other names stay. */
export function stackRoutes(stack: string, service: StackService, model: StackModel): string[] {
  const nameIn = (files: StackModel["secrets"]) => (key: string) =>
    Object.hasOwn(files, key) ? objectName(stack, key, files[key] ?? {}) : key;
  return writtenRoutes(service)
    .map((text) => withFileNames(text, "secret", nameIn(model.secrets)))
    .map((text) => withFileNames(text, "config", nameIn(model.configs)));
}
