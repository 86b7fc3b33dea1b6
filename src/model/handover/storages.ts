import { anySlot, storagePathOf } from "../../api/syntax/storage-path.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { placeholderFiller, templateLimits } from "../placeholder.ts";

/** A mount whose data outlasts its task. */
export interface Storage {
  /** See `syntax/storage-path.ts`. */
  readonly path: string;
  readonly mount: Mount;
}

/** A task, or what stands for one. */
export type Writer = Pick<Task, "spec" | "serviceAnnotations">;

/** Stands for the tasks of a spec. */
export function writerOf(spec: ServiceSpec | null | undefined): Writer {
  return { spec: spec?.task ?? null, serviceAnnotations: spec?.annotations ?? null };
}

/** The named volumes and bind mounts that a task may write, or those among `mounts`. */
export function storagesOf(
  writer: Writer,
  mounts = (writer.spec?.container?.mounts ?? []).filter(({ readOnly }) => !readOnly),
): Storage[] {
  const sources = sourcesOf(writer, mounts);
  return mounts.flatMap((mount, at) => {
    const path = storagePathOf(mount.type, sources[at] ?? "", mount.volume?.subpath);
    return path === undefined ? [] : { path, mount };
  });
}

export function pathsOf(writer: Writer): string[] {
  return storagesOf(writer).map(({ path }) => path);
}

/** The paths that a spec asks to write. One without replicas asks for none. */
export function wantedPathsOf(spec: ServiceSpec | null | undefined): string[] {
  return spec?.replicated?.replicas === 0 ? [] : pathsOf(writerOf(spec));
}

// What differs between nodes or slots stays a placeholder. What no other service has becomes the service's name.
function sourcesOf({ serviceAnnotations }: Writer, mounts: readonly Mount[]): string[] {
  const sources = mounts.map(({ source }) => source);
  if (!sources.some((source) => source.includes("{{"))) return sources;
  const { name = "", labels = {} } = serviceAnnotations ?? {};
  const Platform = { Architecture: "{{.Node.Platform.Architecture}}", OS: "linux" };
  const context = {
    Service: { ID: name, Name: name, Labels: labels },
    Node: { ID: "{{.Node.ID}}", Hostname: "{{.Node.Hostname}}", Platform },
    Task: { ID: name, Name: name, Slot: anySlot },
  };
  try {
    return sources.map(placeholderFiller(context, templateLimits.names));
  } catch {
    return sources; // The task's node rejects it with the reason.
  }
}
