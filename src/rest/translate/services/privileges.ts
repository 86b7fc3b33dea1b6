import { privilegeLabels } from "../../../api/syntax/privileges/privilege-labels.ts";
import type { PrivilegesJson } from "../../../api/wire/privileges.ts";
import type { Privileges } from "../../../gen/skep/Privileges.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { droppedConfinement } from "../../../model/containers/privileges/security-names.ts";
import { usedPrivilegeKeys } from "../../../model/containers/privileges/task-privileges.ts";
import { HttpError } from "../../http/http-error.ts";
import type { RestRequest } from "../../http/request.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { omitEmpty } from "../fields/omit-empty.ts";

const seccompModes = { default: "default", unconfined: "unconfined", custom: "custom" };
const apparmorModes = { default: "default", disabled: "disabled" };
/** The minor version of the API that added these fields. */
const firstVersion = 44;

export function privilegesJson(privileges: Privileges): PrivilegesJson {
  const { seccompMode, seccompProfile, apparmorMode, noNewPrivileges } = privileges;
  const Profile = Buffer.from(seccompProfile).toString("base64");
  return {
    ...(seccompMode === "" ? {} : { Seccomp: { Mode: seccompMode, ...omitEmpty({ Profile }) } }),
    ...(apparmorMode === "" ? {} : { AppArmor: { Mode: apparmorMode } }),
    NoNewPrivileges: noNewPrivileges,
  };
}

/** Reads `Privileges`, which Docker's CLI sends also when it is empty. Throws status 400. */
export function readPrivileges(object: JsonObject | undefined): { privileges?: Privileges } {
  if (object === undefined) return {};
  const seccomp = object.object("Seccomp");
  const profile = seccomp?.text("Profile") ?? "";
  if (seccomp !== undefined && !/^[\w+/-]*={0,2}$/.test(profile)) {
    throw seccomp.invalidField("Profile", "encode the profile's JSON as base64");
  }
  const privileges = {
    seccompMode: seccomp?.enumValue("Mode", seccompModes, "") ?? "",
    seccompProfile: Buffer.from(profile, "base64"),
    apparmorMode: object.object("AppArmor")?.enumValue("Mode", apparmorModes, "") ?? "",
    noNewPrivileges: object.flag("NoNewPrivileges"),
  };
  const { seccompMode, apparmorMode, noNewPrivileges } = privileges;
  const isAnySet = seccompMode || profile || apparmorMode || noNewPrivileges;
  return isAnySet ? { privileges } : {};
}

/**
 * Carries the security options over into an update from a client whose API version lacks them. Warns if `docker stack
 * deploy` removes privileges because it cannot read their keys from a compose file, and throws status 409 if those confine
 * the service.
 */
export function preservePrivileges(
  spec: ServiceSpec,
  before: ServiceSpec | null,
  { apiVersion, headers }: Pick<RestRequest, "apiVersion" | "headers">,
): { readonly spec: ServiceSpec; readonly warnings: string[] } {
  const { task } = spec;
  const previous = before?.task?.container;
  if (!task?.container || !previous) return { spec, warnings: [] };
  const carriedOver = apiVersion < firstVersion ? previous.privileges : undefined;
  const privileges = task.container.privileges ?? carriedOver;
  const container = privileges ? { ...task.container, privileges } : task.container;
  // The setting of a compose key is stored either in a container label, or in `privileges`.
  const lost = usedPrivilegeKeys(previous).filter((key) => {
    const label = privilegeLabels[key];
    if (label in previous.labels) return !(label in container.labels);
    return !privileges;
  });
  const isDocker = headers["user-agent"]?.startsWith("Docker-Client") === true;
  const [confining] = isDocker ? droppedConfinement(previous, container) : [];
  if (confining !== undefined && lost.includes("security_opt"))
    throw new HttpError(
      409,
      `this update takes the security option ${confining.name} away from service ${spec.annotations?.name}; to keep it, use "skep stack deploy"; to remove it, run "skep service update --security-opt-rm ${confining.name} ${spec.annotations?.name}"`,
    );
  const warning = `this update takes ${lost.join(", ")} away from service ${spec.annotations?.name}: only "skep stack deploy" reads these keys from a compose file`;
  return {
    spec: { ...spec, task: { ...task, container } },
    warnings: isDocker && lost.length > 0 ? [warning] : [],
  };
}
