import type { Problems, SourceLocation } from "../problems.ts";
import { mergeServices } from "./merge.ts";
import { child, type MapTree, type Tree, textOf, withChild } from "./tree.ts";

/**
 * Opens another file and returns its services in long syntax, with `extends` unresolved. Undefined when it cannot be
 * read.
 */
export type OpenFile = (
  path: string,
  location: SourceLocation,
) => { services: MapTree; open: OpenFile } | undefined;

interface ServiceRef {
  readonly name: string;
  /** All services of the file. The identity of this object distinguishes same-named services in different files. */
  readonly services: MapTree;
  readonly open: OpenFile;
}

/** Merges each service onto the one it extends. Circular references and missing services are reported. */
export function resolveExtends(services: MapTree, open: OpenFile, problems: Problems): MapTree {
  const entries = new Map(services.entries);
  for (const [name, { keyLocation, value }] of services.entries) {
    const resolved = resolveService(value, { name, services, open }, [], problems);
    entries.set(name, { keyLocation, value: resolved });
  }
  return { ...services, entries };
}

function resolveService(
  service: Tree,
  source: ServiceRef,
  chain: readonly ServiceRef[],
  problems: Problems,
): Tree {
  const clause = child(service, "extends");
  if (service.kind !== "map" || clause === undefined) return service;
  const overrides = withChild(service, "extends", undefined);
  const base = baseOf(clause, source, problems);
  if (base === undefined) return overrides;
  const newChain = [...chain, source];
  if (newChain.some(({ name, services }) => name === base.name && services === base.services)) {
    problems.error(clause.location, `service ${base.name} extends itself`);
    return overrides;
  }
  const tree = child(base.services, base.name);
  if (tree === undefined) {
    problems.error(clause.location, `there is no service ${base.name} to extend`);
    return overrides;
  }
  return mergeServices(resolveService(tree, base, newChain, problems), overrides);
}

function baseOf(clause: Tree, source: ServiceRef, problems: Problems): ServiceRef | undefined {
  const name = textOf(clause) ?? textOf(child(clause, "service"));
  if (name === undefined) {
    problems.error(clause.location, "extends must name a service: {service: NAME, file: PATH}");
    return undefined;
  }
  const file = child(clause, "file");
  const path = textOf(file);
  if (file === undefined || path === undefined) return { ...source, name };
  const opened = source.open(path, file.location);
  return opened === undefined ? undefined : { name, ...opened };
}
