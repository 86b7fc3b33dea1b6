import type { ConfigSpec } from "../../gen/skep/ConfigSpec.ts";
import type { SecretSpec } from "../../gen/skep/SecretSpec.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { nameOf } from "../../model/object-name.ts";
import type { ObjectOf } from "../../store/objects.ts";
import type { StoreView } from "../../store/store-view.ts";

/** Secrets and configs are both files for containers, with the same rules. */
export const fileTables = ["secret", "config"] as const;
export type FileTable = (typeof fileTables)[number];
export type FileReference = readonly [id: string, name: string];

/** The references of a task's spec to secrets or to configs. */
export function filesOf(task: TaskSpec | null | undefined, table: FileTable): FileReference[] {
  const { secrets = [], configs = [] } = task?.container ?? {};
  return table === "secret"
    ? secrets.map(({ secretId, secretName }) => [secretId, secretName])
    : configs.map(({ configId, configName }) => [configId, configName]);
}

export function usesFile(task: TaskSpec | null | undefined, table: FileTable, id: string): boolean {
  return filesOf(task, table).some(([used]) => used === id);
}

/** Returns the spec with the id of each secret or config reference replaced by the result of `idOf`. */
export function withFileIds(
  spec: ServiceSpec,
  table: FileTable,
  idOf: (reference: FileReference) => string,
): ServiceSpec {
  const { task } = spec;
  if (!task?.container) return spec;
  const container = { ...task.container };
  if (table === "secret") {
    container.secrets = container.secrets.map((secret) => ({
      ...secret,
      secretId: idOf([secret.secretId, secret.secretName]),
    }));
  } else {
    container.configs = container.configs.map((config) => ({
      ...config,
      configId: idOf([config.configId, config.configName]),
    }));
  }
  return { ...spec, task: { ...task, container } };
}

export type FileSpec = SecretSpec | ConfigSpec;
export type FileObject = ObjectOf[FileTable];

/** The current and all earlier versions of a name. This is a full scan, for user commands. */
export function versionsOf(view: StoreView, table: FileTable, name: string): FileObject[] {
  const key = name.toLowerCase();
  return [...view.all(table)].filter((file) => nameOf(file).toLowerCase() === key);
}

/** Gives placeholder ids to secrets and configs that do not exist yet, so that the spec passes validation. */
export function withPlaceholderFileIds(spec: ServiceSpec): ServiceSpec {
  return fileTables.reduce(
    (result, table) => withFileIds(result, table, ([id]) => id || "new"),
    spec,
  );
}

/** A secret or config for anybody but a manager. The digests of its sources would let a short password be guessed. */
export function withoutSources<T extends FileObject>({
  sources: _,
  ...file
}: T): Omit<T, "sources"> {
  return file;
}
