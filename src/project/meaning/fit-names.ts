import { fittedKey } from "../../api/syntax/fitted-key.ts";
import { scopedName } from "../names.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";

/** Pure: the model with names that the cluster takes. A renamed service has its key as an alias already. */
export function withFittedNames(stack: string, model: StackModel): StackModel {
  const fitted = (key: string) => fittedKey(stack, key);
  const service = (one: StackService): StackService => ({
    ...one,
    name: fitted(one.name),
    dependsOn: one.dependsOn.map((other) => ({ ...other, service: fitted(other.service) })),
  });
  const objects = <T extends { readonly name?: string }>(
    all: Readonly<Record<string, T>>,
    valid: RegExp,
  ) =>
    Object.fromEntries(
      Object.entries(all).map(([key, object]) => {
        const isValid = object.name !== undefined || valid.test(scopedName(stack, key));
        return [key, isValid ? object : { ...object, name: scopedName(stack, fitted(key)) }];
      }),
    );
  const fileName = /^[\w.-]{0,63}[a-z0-9]$/i;
  return {
    ...model,
    services: model.services.map(service),
    networks: objects(model.networks, /^[\w-]{0,62}[a-z0-9]$/i),
    secrets: objects(model.secrets, fileName),
    configs: objects(model.configs, fileName),
  };
}
