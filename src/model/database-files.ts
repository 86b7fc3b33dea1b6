import { posix } from "node:path";
import { programOf } from "../api/syntax/image-program.ts";
import { serviceLabels } from "../api/syntax/service-labels.ts";
import { anySlot, isWithin } from "../api/syntax/storage-path.ts";
import type { Mount } from "../gen/skep/Mount.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../gen/skep/TaskSpec.ts";
import { databaseOf } from "./database.ts";
import { databaseTraitsOf } from "./database-traits.ts";
import type { TaskStorageSpec } from "./handover/storages.ts";
import {
  hasStorageMounts,
  isPerTask,
  storagesOf,
  taskStorageSpecOf,
  templateExpanderOf,
} from "./handover/storages.ts";
import { targetOf } from "./mounts/managed-paths.ts";
import { volumePolicyOf } from "./mounts/volume-policy.ts";
import { isJob } from "./service-mode.ts";

// Two servers on one data directory corrupt it. Their lock files do not prevent that, because they hold a process id,
// which means nothing in another container.

/** The files to which a database server needs exclusive access. */
export interface DatabaseFiles {
  /** The storage path of its data directory. It may have placeholders for the slot and the node. */
  readonly path: string;
  readonly mount: Mount;
  /** Identify the kind of server. Two servers that share a signature use the same file names. */
  readonly signatures: readonly string[];
}

/** The hint in error messages that explains how to override the check. */
export const secondWriterAdvice = `to start it anyway, give it the service label ${serviceLabels.secondWriter}=true (in a compose file, under deploy.labels)`;

const cache = new WeakMap<TaskSpec, { task: TaskStorageSpec; files: DatabaseFiles | undefined }>();

/** Returns undefined unless the task is a database with its data directory on a mount. Do not call it for job tasks. */
export function databaseFilesOf(task: TaskStorageSpec): DatabaseFiles | undefined {
  const { spec, serviceAnnotations } = task;
  if (!spec || !hasStorageMounts(spec)) return undefined;
  const cached = cache.get(spec);
  if (cached?.task.serviceAnnotations === serviceAnnotations) return cached.files;
  const files = findFiles(task);
  cache.set(spec, { task: { spec, serviceAnnotations }, files });
  return files;
}

/** Like `databaseFilesOf`, but undefined if the service is a job or allows a second writer. */
export function exclusiveFilesOf(
  spec: ServiceSpec | null,
  task = taskStorageSpecOf(spec),
): DatabaseFiles | undefined {
  return isJob({ spec }) || allowsSecondWriter(spec) ? undefined : databaseFilesOf(task);
}

export function allowsSecondWriter(spec: ServiceSpec | null): boolean {
  return spec?.annotations?.labels[serviceLabels.secondWriter] === "true";
}

/**
 * Whether two servers would conflict in one directory. The image alone does not decide this: a backup tool may use the
 * same image with a different command.
 */
export function areSameKind(a: DatabaseFiles, b: DatabaseFiles): boolean {
  return a.signatures.some((signature) => b.signatures.includes(signature));
}

/** Fills in the slot placeholder. Tasks of global services have slot 0, and use their node id instead. */
export function pathOfSlot({ path }: DatabaseFiles, slot: number): string {
  return path.replaceAll(anySlot, slot > 0 ? String(slot) : "{{.Node.ID}}");
}

function findFiles(task: TaskStorageSpec): DatabaseFiles | undefined {
  const spec = { task: task.spec, annotations: task.serviceAnnotations };
  const { directory: template, isExclusive, engine, hasStandardFiles } = databaseOf(spec);
  if (!isExclusive) return undefined;
  const isDirectoryPerTask = /\.Task\.(ID|Name)/.test(template);
  if (isDirectoryPerTask) return undefined;
  const expand = templateExpanderOf(task);
  const directory = expand(template);
  // The innermost mount that contains the data directory.
  const [mount] = (task.spec?.container?.mounts ?? [])
    .filter((mount) => isWithin(directory, targetOf(mount)))
    .sort((a, b) => targetOf(b).length - targetOf(a).length);
  const storage = storagesOf(task).find((storage) => storage.mount === mount);
  if (!mount || !storage || isPerTask(mount)) return undefined;
  if (volumePolicyOf(mount.volume?.labels ?? {}) === "cache") return undefined;
  const traits = databaseTraitsOf(spec);
  const program = programOf(traits.image, traits.stack);
  const stackPrefix = traits.stack ? `${traits.stack}_` : "";
  const shortName = task.serviceAnnotations?.name.slice(stackPrefix.length);
  return {
    path: posix.join(storage.location, posix.relative(targetOf(mount), directory)),
    mount,
    signatures: [
      `${program} runs ${traits.command.join(" ")}`,
      `${program} named ${shortName}`,
      ...(hasStandardFiles ? [engine] : []),
    ],
  };
}
