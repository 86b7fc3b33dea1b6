import { relative } from "node:path";
import type { PrivateContentJson } from "../../api/wire/release.ts";
import { objectName } from "../names.ts";
import type { StackModel } from "../schema/stack-model.ts";
import type { Checkout } from "./checkout.ts";

/** The secrets and configs whose content no other checkout need have: it is from a private file, or from the shell. */
export function privateContents(
  stack: string,
  model: Pick<StackModel, "secrets" | "configs">,
  checkout: Checkout,
  shell: Readonly<Record<string, string | undefined>>,
): PrivateContentJson[] {
  return (["secret", "config"] as const).flatMap((Kind) =>
    Object.entries(model[`${Kind}s`]).flatMap(([key, object]) => {
      const { file, environment, data } = object;
      if (data === undefined) return [];
      const Name = objectName(stack, key, object);
      if (environment !== undefined)
        return shell[environment] === data.toString() ? { Kind, Name, Path: "" } : [];
      return file && isPrivate(checkout, file)
        ? { Kind, Name, Path: relative(checkout.folder, file) }
        : [];
    }),
  );
}

function isPrivate({ hasGit, repoRoot, isIgnored }: Checkout, path: string): boolean {
  return hasGit && (isIgnored(path) || !path.startsWith(`${repoRoot}/`));
}
