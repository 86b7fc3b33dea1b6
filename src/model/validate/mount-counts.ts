import { invalidArgument } from "../../base/errors.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { specName } from "../object-name.ts";

/** Each of these is a mount for the kernel, and each volume is also tracked by the managers. */
const limits = {
  mounts: { max: 500, advice: "mount a parent folder instead of its parts" },
  secrets: { max: 1_000, advice: "put several values into one secret" },
  configs: { max: 1_000, advice: "put several values into one config" },
} as const;

type Kind = keyof typeof limits;

/** Throws INVALID_ARGUMENT for too many mounts, secrets or configs. A service may keep as many as it has. */
export function checkMountCounts(spec: ServiceSpec, stored: ServiceSpec | null | undefined): void {
  for (const kind of Object.keys(limits) as Kind[]) {
    const count = spec.task?.container?.[kind].length ?? 0;
    if (count > (stored?.task?.container?.[kind].length ?? 0))
      checkMountCount(`service ${specName(spec)}`, kind, count);
  }
}

/** Throws INVALID_ARGUMENT above the limit. `owner` is a service or a container. */
export function checkMountCount(owner: string, kind: Kind, count: number): void {
  const { max, advice } = limits[kind];
  if (count > max)
    throw invalidArgument(`${owner} has ${count} ${kind}, and the limit is ${max}; ${advice}`);
}
