import {
  labelItems,
  privilegeIn,
  privilegeLabels,
} from "../../../api/syntax/privileges/privilege-labels.ts";
import type { ContainerSpec } from "../../../gen/skep/ContainerSpec.ts";
import { type PrivilegeSource, privilegesOf } from "./task-privileges.ts";

const label = privilegeLabels.security_opt;
const itemsOf = (container: PrivilegeSource) =>
  labelItems(privilegeIn("security_opt", container?.labels));
const optionNameOf = (item: string): string => item.split("=", 1).join("");

/** The names of a container's security options, such as "apparmor", whether they are fields or in the label. */
export function securityNamesOf(container: PrivilegeSource): string[] {
  const { noNewPrivileges, seccompMode, apparmorMode } = container?.privileges ?? {};
  const names = [
    ...(noNewPrivileges ? ["no-new-privileges"] : []),
    ...(seccompMode ? ["seccomp"] : []),
    ...(apparmorMode ? ["apparmor"] : []),
    ...itemsOf(container).map(optionNameOf),
  ];
  // Return only known names: the label has not been validated yet, and may be long.
  return ["no-new-privileges", "seccomp", "apparmor", "systempaths"].filter((name) =>
    names.includes(name),
  );
}

/** A security option without which a container may do more. */
export interface Confinement {
  readonly name: string;
  /** Whether it is a custom profile, which only administrators may set. */
  readonly isProfile: boolean;
}

/** The security options that restrict the container. The others lift a restriction. */
export function confinementOf(container: PrivilegeSource): Confinement[] {
  const { noNewPrivileges, seccompMode, apparmorMode } = container?.privileges ?? {};
  const hasProfile = privilegesOf(container).apparmorProfile !== undefined;
  return [
    ...(noNewPrivileges ? [{ name: "no-new-privileges", isProfile: false }] : []),
    ...(seccompMode === "custom" ? [{ name: "seccomp", isProfile: true }] : []),
    ...(hasProfile || apparmorMode === "default"
      ? [{ name: "apparmor", isProfile: hasProfile }]
      : []),
  ];
}

/** The restricting options that an update removes, or replaces with a default. */
export function droppedConfinement(before: PrivilegeSource, after: PrivilegeSource): Confinement[] {
  const kept = confinementOf(after);
  return confinementOf(before).filter(
    (old) =>
      !kept.some(({ name, isProfile }) => name === old.name && (isProfile || !old.isProfile)),
  );
}

/** Removes all security options except `name` from the container spec. */
export function withOnlySecurityOption(container: ContainerSpec, name: string): ContainerSpec {
  const { [label]: _, ...others } = container.labels;
  const items = itemsOf(container).filter((item) => optionNameOf(item) === name);
  const labels = items.length === 0 ? others : { ...others, [label]: items.join(",") };
  if (!container.privileges) return { ...container, labels };
  const { noNewPrivileges, seccompMode, seccompProfile, apparmorMode } = container.privileges;
  const privileges = {
    noNewPrivileges: name === "no-new-privileges" && noNewPrivileges,
    seccompMode: name === "seccomp" ? seccompMode : "",
    seccompProfile: name === "seccomp" ? seccompProfile : Buffer.alloc(0),
    apparmorMode: name === "apparmor" ? apparmorMode : "",
  };
  return { ...container, labels, privileges };
}
