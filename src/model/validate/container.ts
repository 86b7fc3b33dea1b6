import { isIP } from "node:net";
import { isVariableName, variableNameRule, variableOf } from "../../api/syntax/secret-variable.ts";
import { type Budget, isOverBudget } from "../../base/template/budget.ts";
import type { ConfigReference } from "../../gen/skep/ConfigReference.ts";
import type { ContainerSpec } from "../../gen/skep/ContainerSpec.ts";
import type { Duration } from "../../gen/skep/Duration.ts";
import type { FileTarget } from "../../gen/skep/FileTarget.ts";
import type { HealthConfig } from "../../gen/skep/HealthConfig.ts";
import type { SecretReference } from "../../gen/skep/SecretReference.ts";
import { checkDistinct, checkDuration, checkInteger, invalid } from "../common-checks.ts";
import { checkPrivileges } from "../containers/privileges/check-privileges.ts";
import { hostGateway } from "../networks/host-network.ts";
import { fillVariable, placeholderFiller, probeContext, templateLimits } from "../placeholder.ts";
import { durationMs } from "../time.ts";
import { checkImageReference } from "./image-reference.ts";
import { checkMounts } from "./mounts.ts";
import { checkProcess } from "./process.ts";

/** Validates the container spec of a service with these labels. */
export function checkContainer(
  container: ContainerSpec,
  labels: Readonly<Record<string, string>> = {},
  parentBudget?: Budget,
): void {
  checkImageReference("image", container.image);
  checkMounts(container.mounts);
  checkProcess(container);
  checkPrivileges(container);
  checkNames(container);
  checkDuration("stop-grace-period", container.stopGracePeriod);
  if (container.healthcheck) checkHealth(container.healthcheck);
  checkSecrets(container.secrets, container.env);
  checkConfigs(container.configs);
  checkPlaceholders(container, labels, parentBudget);
}

// Finds errors in placeholders that would otherwise only appear when a task starts.
function checkPlaceholders(
  { hostname, env, mounts }: ContainerSpec,
  labels: Readonly<Record<string, string>>,
  parentBudget: Budget | undefined,
): void {
  const context = probeContext(labels);
  const fill = placeholderFiller(context, templateLimits.variables, { parentBudget });
  for (const text of env) fillVariable(text, fill);
  const fillName = placeholderFiller(context, templateLimits.names, { parentBudget });
  for (const text of [hostname, ...mounts.map(({ source }) => source)]) fillName(text);
  const others = mounts.flatMap(({ target, volume }) => [
    target,
    ...Object.values(volume?.labels ?? {}),
    ...Object.values(volume?.driverOptions ?? {}),
  ]);
  for (const text of others) {
    try {
      fillName(text);
    } catch (error) {
      // Tolerate other errors: existing services may use templates that only work with real values, such as a substring
      // of the node's name.
      if (isOverBudget(error)) throw error;
    }
  }
}

function checkNames(container: ContainerSpec): void {
  // Placeholders are filled in on the node, so substitute a valid character.
  const hostname = container.hostname.replaceAll(/\{\{[^}]*\}\}/g, "x");
  if (!/^[\w.-]*$/.test(hostname)) {
    throw invalid(`hostname "${container.hostname}"`, "use letters, digits, '-' and '.'");
  }
  if (hostname.length > 253) throw invalid("hostname", "it is longer than 253 characters");
  for (const server of container.dns?.nameservers ?? []) {
    if (isIP(server) === 0)
      throw invalid(`dns "${server}"`, "give the IP address of a name server");
  }
  for (const option of container.dns?.options ?? []) {
    if (!/^\S+$/.test(option))
      throw invalid(`dns-option "${option}"`, "write one option, as ndots:2");
  }
  for (const domain of container.dns?.search ?? []) {
    if (!/^[\w.-]*$/.test(domain)) {
      throw invalid(`dns-search "${domain}"`, "give a domain, as example.com");
    }
    if (domain.length > 253) throw invalid("dns-search", "it is longer than 253 characters");
  }
  for (const entry of container.hosts) {
    const [ip = "", ...names] = entry.trim().split(/\s+/);
    const isValidAddress = isIP(ip) !== 0 || ip === hostGateway;
    // A line break would add another line to the hosts file.
    if (!isValidAddress || names.length === 0 || /[\r\n]/.test(entry)) {
      throw invalid(`host "${entry}"`, "give an IP address and a name");
    }
  }
}

function checkHealth(health: HealthConfig): void {
  const [kind] = health.test;
  if (kind !== undefined && !["", "NONE", "CMD", "CMD-SHELL"].includes(kind)) {
    throw invalid("healthcheck test", `it begins with NONE, CMD or CMD-SHELL, not "${kind}"`);
  }
  const durations: readonly (readonly [string, Duration | null])[] = [
    ["interval", health.interval],
    ["timeout", health.timeout],
    ["start-period", health.startPeriod],
    ["start-interval", health.startInterval],
  ];
  for (const [name, duration] of durations) {
    checkDuration(`health-${name}`, duration);
    const ms = durationMs(duration, 0);
    if (ms > 0 && ms < 1) {
      throw invalid(`health-${name}`, "it must be 0 (the default) or at least 1 ms");
    }
  }
  checkInteger("health-retries", health.retries, 0, 1_000_000);
}

function checkSecrets(references: readonly SecretReference[], env: readonly string[]): void {
  for (const { secretId, secretName, file } of references) {
    const field = `secret "${secretName || secretId}"`;
    if (secretId === "" || secretName === "") {
      throw invalid(field, "a reference needs the secret's id and name");
    }
    checkTarget(field, file);
    const variable = variableOf(file?.name);
    if (variable === undefined) continue;
    if (!isVariableName(variable)) {
      throw invalid(`${field} variable "${variable}"`, `use ${variableNameRule}`);
    }
    if (env.some((text) => text.startsWith(`${variable}=`))) {
      throw invalid(`${field} variable "${variable}"`, "the environment sets it too: remove one");
    }
  }
  checkTargetsDiffer("secret", references);
}

function checkConfigs(references: readonly ConfigReference[]): void {
  for (const { configId, configName, file, runtime } of references) {
    const field = `config "${configName || configId}"`;
    if (configId === "" || configName === "") {
      throw invalid(field, "a reference needs the config's id and name");
    }
    // A config with Docker's Runtime target is not mounted as a file.
    if (!runtime) checkTarget(field, file);
  }
  checkTargetsDiffer(
    "config",
    references.filter((reference) => !reference.runtime),
  );
}

function checkTarget(field: string, file: FileTarget | null): void {
  const name = file?.name ?? "";
  if (name === "") throw invalid(field, "name the target file");
  if (name.split("/").includes("..") || name.endsWith("/") || name.includes("\0")) {
    throw invalid(`${field} target "${name}"`, "give the path of a file, without '..'");
  }
  for (const [key, id] of Object.entries({ uid: file?.uid ?? "", gid: file?.gid ?? "" })) {
    if (!/^\d{0,10}$/.test(id)) throw invalid(`${field} ${key} "${id}"`, "give a number");
  }
  checkInteger(`${field} mode`, file?.mode ?? 0, 0, 0o7777);
}

function checkTargetsDiffer(
  kind: string,
  references: readonly { readonly file: FileTarget | null }[],
): void {
  const targets = references.map((reference) => reference.file?.name ?? "");
  checkDistinct(`${kind} target`, targets, "two references have this target: give each its own");
}
