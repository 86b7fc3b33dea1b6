import { isDeepStrictEqual } from "node:util";
import { programOf } from "../../api/syntax/image-program.ts";
import {
  describeStorage,
  deviceLocationOf,
  overlapsAny,
  storagePathOf,
} from "../../api/syntax/storage-path.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { StackPlan } from "./plan-stack.ts";

// The leader keeps a new writer away from a service that has given the volume up. It cannot do so for one whose change it
// has not seen yet.

/** A service as it runs, and as the files have it. Either may be missing. */
export type ServiceChange = {
  readonly present?: ServiceJson | undefined;
  readonly spec?: ServiceSpecJson | undefined;
};

/** Pure: a storage path that one service begins to write, and that the other gives up. */
export function handedPath(
  newWriter: ServiceChange,
  formerWriter: ServiceChange,
): string | undefined {
  const writes = (spec: ServiceSpecJson | undefined, path: string) =>
    overlapsAny(path, pathsOf(spec));
  return pathsOf(newWriter.spec).find(
    (path) =>
      !writes(newWriter.present?.Spec, path) &&
      writes(formerWriter.present?.Spec, path) &&
      !writes(formerWriter.spec, path),
  );
}

/** Pure: warns of new writers beside the services that stay without `--prune`. Throws if one was only renamed. */
export function checkOrphans({ services, orphans }: StackPlan): string[] {
  return orphans.flatMap((present) =>
    services.flatMap((step) => {
      const path = handedPath(step, { present });
      if (path === undefined) return [];
      const message = `service ${step.name} would write ${describeStorage(path)} beside service ${present.Spec.Name}, which is not in the files and stays: if it replaces that one, deploy with --prune`;
      if (!isDeepStrictEqual(processOf(step.spec), processOf(present.Spec))) return message;
      throw new Error(`${message}; to run both, put both into the files`);
    }),
  );
}

function pathsOf(spec: ServiceSpecJson | undefined): string[] {
  if (spec === undefined || spec.Mode.Replicated?.Replicas === 0) return [];
  return (spec.TaskTemplate.ContainerSpec?.Mounts ?? []).flatMap(
    ({ Type = "bind", Source = "", ReadOnly, VolumeOptions }) => {
      const source = Source.replace(/\{\{ *\.(Service|Task)\.(Name|ID) *\}\}/g, spec.Name);
      const driver = VolumeOptions?.DriverConfig;
      const names = ReadOnly ? [] : [source, deviceLocationOf(driver?.Name, driver?.Options) ?? ""];
      return names.flatMap((name) => storagePathOf(Type, name, VolumeOptions?.Subpath) ?? []);
    },
  );
}

function processOf({ TaskTemplate }: ServiceSpecJson): unknown {
  const { Image = "", Command = [], Args = [], Env = [] } = TaskTemplate.ContainerSpec ?? {};
  return [programOf(Image, ""), Command, Args, Env.toSorted()];
}
