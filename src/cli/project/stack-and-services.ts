import { ClusterError } from "../../base/errors.ts";
import { byText } from "../../base/lists.ts";
import { listReleases } from "../../operations/stacks/release-calls.ts";
import { scopedName, serviceNameOf } from "../../project/names.ts";
import type { Session } from "../session.ts";
import { type ProjectFlags, projectStack, resolveStackName } from "./open-project.ts";
import {
  ambiguousName,
  choosesProject,
  type NameUse,
  resolveShortName,
  serviceStacks,
} from "./short-names.ts";

/** The help of an optional argument that names a stack. */
export const defaultStackHelp = "(default: that of the compose file in this folder)";

/**
 * Parses `[STACK] [RELEASE…]`. In a project, a leading number is a release, unless a stack of that name has releases.
 */
export async function stackAndReleases(
  session: Session,
  words: readonly (string | undefined)[],
  flags: ProjectFlags,
): Promise<{ readonly stack: string; readonly numbers: readonly (string | undefined)[] }> {
  const [first, ...rest] = words;
  // If all positional arguments are given, the first must be the stack.
  const mayOmitStack = words.at(-1) === undefined;
  if (first !== undefined && /^\d+$/.test(first) && mayOmitStack) {
    const isStack = (await listReleases(session, first).catch(() => [])).length > 0;
    const localStack = isStack ? undefined : await projectStack(flags);
    if (localStack !== undefined) return { stack: localStack, numbers: words };
  }
  return { stack: await resolveStackName(first, flags), numbers: rest };
}

/**
 * Reads `[STACK] [SERVICE…]`. In a project, the first word names a stack only if there is such a stack, and the project
 * has no such service. Elsewhere it may also be the full name of a service. Throws INVALID_ARGUMENT.
 */
export async function stackAndServices(
  session: Session,
  words: readonly string[],
  flags: ProjectFlags,
  use: NameUse = "read",
): Promise<{ readonly stack: string; readonly names: readonly string[] }> {
  const [first, ...rest] = words;
  if (first === undefined) return { stack: await resolveStackName(first, flags), names: [] };
  const localStack = await projectStack(flags);
  const existing = await serviceStacks(session);
  const isStack = first !== "" && [...existing.values()].includes(first);
  if (localStack === undefined) {
    const stackOfService = isStack ? undefined : existing.get(first);
    if (stackOfService) return { stack: stackOfService, names: words };
    return { stack: await resolveStackName(first, flags), names: rest };
  }
  const isService = existing.has(serviceNameOf(localStack, first));
  const isOtherStack = !flags.projectName && isStack;
  if (use === "change" && isService && isStack && first !== localStack && !choosesProject(flags))
    throw ambiguousName(first, serviceNameOf(localStack, first), localStack);
  return !isService && (first === localStack || isOtherStack)
    ? { stack: first, names: rest }
    : { stack: localStack, names: words };
}

/** Resolves short or full names against the `known` services of a stack. Throws NOT_FOUND. */
export function namesInStack(
  stack: string,
  names: readonly string[],
  known: readonly string[],
): string[] {
  if (known.length === 0) throw new ClusterError("NOT_FOUND", `nothing found in stack: ${stack}`);
  const existing = new Map(known.map((name) => [name, stack]));
  return names.map((name) => {
    const found = resolveShortName(name, { stack, isExplicit: true }, existing);
    if (existing.has(found)) return found;
    const list = known.map((service) => service.replace(scopedName(stack, ""), "")).sort(byText);
    const message = `stack ${stack} has no service ${name}; it has ${list.join(", ")}`;
    throw new ClusterError("NOT_FOUND", message);
  });
}
