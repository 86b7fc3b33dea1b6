import { ClusterError } from "../../base/errors.ts";
import { byText, scopedName, serviceNameOf, stackLabel } from "../../project/names.ts";
import type { Session } from "../session.ts";
import { listReleases } from "../stacks/release-calls.ts";
import { chosenStack, type ProjectFlags, projectStack } from "./open-project.ts";

/** The help of an optional argument that names a stack. */
export const ofProject = "(default: that of the compose file in this folder)";

/** Reads `[STACK] [RELEASE…]`. In a project, a number comes first unless a stack with releases has it as its name. */
export async function stackAndReleases(
  session: Session,
  words: readonly (string | undefined)[],
  flags: ProjectFlags,
): Promise<{ readonly stack: string; readonly numbers: readonly (string | undefined)[] }> {
  const [first, ...rest] = words;
  if (first !== undefined && /^\d+$/.test(first) && words.at(-1) === undefined) {
    const isStack = (await listReleases(session, first).catch(() => [])).length > 0;
    const own = isStack ? undefined : await projectStack(flags);
    if (own !== undefined) return { stack: own, numbers: words };
  }
  return { stack: await chosenStack(first, flags), numbers: rest };
}

/**
 * Reads `[STACK] [SERVICE…]`. In a project, the first word names a stack only if there is such a stack, and the project
 * has no such service. Throws INVALID_ARGUMENT.
 */
export async function stackAndServices(
  session: Session,
  words: readonly string[],
  flags: ProjectFlags,
): Promise<{ readonly stack: string; readonly names: readonly string[] }> {
  const [first, ...rest] = words;
  const own = first === undefined ? undefined : await projectStack(flags);
  if (first === undefined || own === undefined)
    return { stack: await chosenStack(first, flags), names: rest };
  const specs = (await session.client.services.list()).map(({ Spec }) => Spec);
  const isService = specs.some(({ Name }) => Name === serviceNameOf(own, first));
  const isOther = !flags.projectName && specs.some(({ Labels }) => Labels[stackLabel] === first);
  return !isService && (first === own || isOther)
    ? { stack: first, names: rest }
    : { stack: own, names: words };
}

/** Pure: the full names for short or full ones, among the `known` services of a stack. Throws NOT_FOUND. */
export function namesInStack(
  stack: string,
  names: readonly string[],
  known: readonly string[],
): string[] {
  if (known.length === 0) throw new ClusterError("NOT_FOUND", `nothing found in stack: ${stack}`);
  return names.map((name) => {
    const found = [name, serviceNameOf(stack, name)].find((one) => known.includes(one));
    if (found !== undefined) return found;
    const list = known.map((one) => one.replace(scopedName(stack, ""), "")).sort(byText);
    const message = `stack ${stack} has no service ${name}; it has ${list.join(", ")}`;
    throw new ClusterError("NOT_FOUND", message);
  });
}
