import { isDeepStrictEqual } from "node:util";
import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import { objectName } from "../../names.ts";
import { withOnlyServices } from "../../plan/choose-services.ts";
import { projectRelativePath } from "../../schema/project-paths.ts";
import type { StackFile, StackModel } from "../../schema/stack-model.ts";

/** What the model of a draft is compared with. */
export interface DraftBase {
  readonly stack: string;
  /** The recorded files as `replay` reads them. Undefined if the stack has none. */
  readonly model: StackModel | undefined;
  /** Whether the current release has the secret or config of this name. */
  isDeployed(kind: "secrets" | "configs", name: string): boolean;
  /** False if the project's folder is only a placeholder. */
  readonly hasFolder: boolean;
}

/**
 * Makes a model deployable that was read without its project's folder and shell. Secrets and configs whose content is a
 * placeholder of `replay` stay as they are deployed. Throws FAILED_PRECONDITION for each edit that needs what is missing.
 */
export function keepDeployed(model: StackModel, base: DraftBase): StackModel {
  const errors = [...serviceErrors(model, base), ...pathErrors(model, base)];
  const used = withOnlyServices(
    model,
    model.services.map(({ build: _, ...service }) => service),
  );
  const keep = (kind: "secrets" | "configs") =>
    Object.entries(model[kind]).flatMap(([key, file]): [string, StackFile][] => {
      if (!isPlaceholder(file)) return [[key, file]];
      const name = objectName(base.stack, key, file);
      const isUnchanged = isDeepStrictEqual(file, base.model?.[kind][key]);
      if (isUnchanged && base.isDeployed(kind, name)) return [[key, { name, external: true }]];
      const remedy = file.file ? 'add its file with "Attach files"' : "enter its variable";
      if (used[kind][key]) errors.push(`${kind}.${key}: its content is not stored; ${remedy}`);
      return [];
    });
  const [secrets, configs] = [keep("secrets"), keep("configs")];
  if (errors.length > 0) throw failedPrecondition(errors.join("\n"));
  return { ...model, secrets: Object.fromEntries(secrets), configs: Object.fromEntries(configs) };
}

function isPlaceholder({ file, data }: StackFile): boolean {
  return file === undefined ? Boolean(data?.includes(hiddenValue)) : String(data) === file;
}

function serviceErrors({ services }: StackModel, { model }: DraftBase): string[] {
  return services.flatMap(({ name, build, fields }) => {
    const before = model?.services.find((service) => service.name === name);
    const isSameBuild =
      isDeepStrictEqual(build, before?.build) && fields.image === before?.fields.image;
    if (model && build && !isSameBuild)
      return `services.${name}.build has changed, but the console cannot build; run \`skep deploy\` in the project's folder`;
    const countIn = (value: object | undefined) =>
      JSON.stringify({ ...value, build: null }).split(hiddenValue).length;
    if (model && countIn(fields) > countIn(before?.fields))
      return `services.${name} uses a variable from the shell of the last deploy, whose value is not stored; enter it`;
    return [];
  });
}

function pathErrors({ paths }: StackModel, { model, hasFolder }: DraftBase): string[] {
  if (paths === undefined) return [];
  const relativeBinds = hasFolder
    ? []
    : paths.inProject.filter((path) => paths.choices.get(path) === "bind");
  const newInHome = paths.withTilde.filter((path) => !model?.paths?.withTilde.includes(path));
  return [
    ...relativeBinds.map((path) => projectRelativePath(paths.folder, path)),
    ...newInHome.map((path) => paths.inHome.get(path) ?? "~"),
  ].map(
    (path) =>
      `mount ${path}: it is relative, but the editor has no folder; give its absolute path on the nodes`,
  );
}
