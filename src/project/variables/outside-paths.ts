import { relative, resolve } from "node:path";
import { invalidArgument } from "../../base/errors.ts";
import { isWithin } from "../schema/project-paths.ts";
import type { StackModel } from "../schema/stack-model.ts";
import type { LoadedProject, ProjectSource } from "./read-inputs.ts";

/** A project as it was read, with the paths of the local files that it opened. */
interface Reading {
  readonly project: LoadedProject;
  readonly paths: readonly string[];
}

/** Reads a project through `read`, and notes each local path that a deploy would send something from. */
export function withLocalPaths<Source extends ProjectSource>(
  source: Source,
  read: (source: Source) => LoadedProject,
): Reading {
  const opened: string[] = [];
  const noted = <T>(path: string, content: T): T => {
    if (content !== undefined) opened.push(path);
    return content;
  };
  const project = read({
    ...source,
    readBytes: (path) => noted(path, source.readBytes(path)),
    readText: (path, isEnvFile) => noted(path, source.readText(path, isEnvFile)),
  });
  return { project, paths: [...opened, ...uploadedPaths(project.model)] };
}

/**
 * Throws INVALID_ARGUMENT if a path leaves the repository only because of values from the cluster. Every deployer can
 * store those, and could so make another user's deploy upload that user's own files.
 */
export function checkOutsidePaths(
  { folder, folderInRepository }: { folder: string; folderInRepository: string },
  paths: readonly string[],
  pathsWithoutCluster: () => readonly string[],
): void {
  const root = resolve(folder, relative(`/${folderInRepository}`, "/"));
  const outside = paths.filter((path) => !isWithin(resolve(path), root));
  if (outside.length === 0) return;
  const intended = new Set(pathsWithoutCluster());
  const path = outside.find((candidate) => !intended.has(candidate));
  if (path === undefined) return;
  throw invalidArgument(
    `a variable from the cluster leads to ${path}, which is outside the project; if you mean to send that, set the variable in your shell`,
  );
}

function uploadedPaths({ services, paths }: StackModel): string[] {
  const ofBuilds = services.flatMap(({ build }) => {
    if (build?.context === undefined) return [];
    const { context, dockerfile = "", additional_contexts: others = {}, ssh = {} } = build;
    const all = [context, ...Object.values(others), ...Object.values(ssh)];
    // Contexts may also be URLs, images and services.
    return [
      ...all.filter((path) => path.startsWith("/")),
      ...(context.startsWith("/") ? [resolve(context, dockerfile)] : []),
    ];
  });
  const mounted = paths ? [...paths.inProject, ...paths.inHome.keys()] : [];
  return [...ofBuilds, ...mounted.filter((path) => paths?.choices.get(path) !== "bind")];
}
