import { isIP } from "node:net";
import { routeNameIn, routeTexts } from "../../api/syntax/routes/route-text.ts";
import { routesIn } from "../../api/syntax/service-labels.ts";
import type { PortJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { parsePublish } from "../../project/values/ports.ts";
import { privilegeSettingsOf } from "../../project/values/privilege-settings.ts";
import { optionName } from "../../project/values/security-options.ts";
import { invalid } from "../../project/values/values.ts";
import { parsePreference, preferenceText, resourceKind } from "../input/items.ts";
import { kebabCase } from "./field-flags.ts";
import type { ServiceFlags } from "./flags.ts";
import { deviceKey } from "./privilege-flags.ts";

type RemovalFlag = Extract<keyof ServiceFlags, `${string}Rm`>;

interface Removal {
  /** The pattern of a valid value, and its description in errors. */
  readonly pattern: RegExp;
  readonly wanted: string;
  /** The keys that the service has. */
  readonly existingKeys: (spec: ServiceSpecJson) => readonly (string | undefined)[] | undefined;
  /** Extracts the key from a flag value, such as "db" from "db:10.0.0.5". */
  readonly keyOf?: (text: string) => string;
}

const keySyntax = { pattern: /^[^=\s]+$/, wanted: "a key, without =value" };
const nameSyntax = { pattern: /^[^=\s]+$/, wanted: "a name without a value" };
const fullTextSyntax = { pattern: /\S/, wanted: "the text that was given when it was added" };
const containerOf = ({ TaskTemplate }: ServiceSpecJson) => TaskTemplate.ContainerSpec ?? {};

const removals: Readonly<Record<Exclude<RemovalFlag, "publishRm">, Removal>> = {
  configRm: {
    ...nameSyntax,
    existingKeys: (spec) => containerOf(spec).Configs?.map(({ ConfigName }) => ConfigName),
  },
  constraintRm: {
    ...fullTextSyntax,
    existingKeys: ({ TaskTemplate }) => TaskTemplate.Placement?.Constraints,
  },
  containerLabelRm: {
    ...keySyntax,
    existingKeys: (spec) => Object.keys(containerOf(spec).Labels ?? {}),
  },
  deviceRm: {
    pattern: /\//,
    wanted: "a device's path in the container, or a CDI name",
    existingKeys: (spec) => privilegeSettingsOf(containerOf(spec)).devices?.map(deviceKey),
  },
  dnsRm: {
    pattern: /^[\da-f.:]+$/i,
    wanted: "an IP address",
    existingKeys: (spec) => containerOf(spec).DNSConfig?.Nameservers,
  },
  dnsOptionRm: { ...fullTextSyntax, existingKeys: (spec) => containerOf(spec).DNSConfig?.Options },
  dnsSearchRm: { ...fullTextSyntax, existingKeys: (spec) => containerOf(spec).DNSConfig?.Search },
  envRm: {
    pattern: /^[^=]+$/,
    wanted: "the NAME of a variable, without =value",
    existingKeys: (spec) => containerOf(spec).Env?.map((text) => text.split("=")[0]),
  },
  genericResourceRm: {
    pattern: /^[^=\s]+$/,
    wanted: "a KIND, without =n",
    existingKeys: ({ TaskTemplate }) =>
      TaskTemplate.Resources?.Reservations?.GenericResources?.map(resourceKind),
  },
  groupRm: { ...nameSyntax, existingKeys: (spec) => containerOf(spec).Groups },
  hostRm: {
    pattern: /^[^:=\s]+([:=].*)?$/,
    wanted: "a host's name",
    existingKeys: (spec) => containerOf(spec).Hosts?.flatMap((line) => line.split(" ").slice(1)),
    keyOf: hostNameOf,
  },
  labelRm: { ...keySyntax, existingKeys: ({ Labels }) => Object.keys(Labels) },
  mountRm: {
    pattern: /^\//,
    wanted: "the target of a mount, an absolute path",
    existingKeys: (spec) => containerOf(spec).Mounts?.map(({ Target }) => Target),
  },
  networkRm: {
    ...nameSyntax,
    existingKeys: ({ TaskTemplate }) => TaskTemplate.Networks?.map(({ Target }) => Target),
  },
  placementPrefRm: {
    pattern: /^spread=./,
    wanted: "spread=node.labels.KEY",
    existingKeys: ({ TaskTemplate }) => TaskTemplate.Placement?.Preferences?.map(preferenceText),
  },
  routeRm: {
    pattern: /^[\w.*-]+([/:]\S*)?$/,
    wanted: "HOST or HOST/PATH",
    existingKeys: ({ Labels }) => routeTexts(routesIn(Labels)).map(routeNameIn),
    keyOf: routeNameIn,
  },
  secretRm: {
    ...nameSyntax,
    existingKeys: (spec) => containerOf(spec).Secrets?.map(({ SecretName }) => SecretName),
  },
  securityOptRm: {
    pattern: /^[a-z-]+$/,
    wanted: "the name of an option, such as seccomp",
    existingKeys: (spec) => privilegeSettingsOf(containerOf(spec)).security_opt?.map(optionName),
  },
  sysctlRm: { ...keySyntax, existingKeys: (spec) => Object.keys(containerOf(spec).Sysctls ?? {}) },
  ulimitRm: {
    ...nameSyntax,
    existingKeys: (spec) => containerOf(spec).Ulimits?.map(({ Name }) => Name),
  },
};

/** Throws INVALID_ARGUMENT for a malformed value of a `--…-rm` flag. */
export function checkRemovals(flags: ServiceFlags): void {
  for (const { flag, texts, pattern, wanted: expected } of usedRemovals(flags)) {
    for (const text of texts) if (!pattern.test(text)) throw invalid(flag, text, expected);
  }
  for (const text of flags.dnsRm ?? []) {
    if (isIP(text) === 0) throw invalid("--dns-rm", text, "an IP address");
  }
  for (const text of flags.placementPrefRm ?? []) parsePreference(text, "--placement-pref-rm");
  for (const text of flags.publishRm ?? []) parsePublish(text, "--publish-rm");
}

/** Warnings for `--…-rm` values that match nothing in the service. Docker ignores these silently. */
export function unusedRemovals(before: ServiceSpecJson, flags: ServiceFlags): string[] {
  const warnings: string[] = [];
  const warn = (flag: string, text: string): void => {
    warnings.push(`${flag} ${text}: the service has no such item, so nothing was removed`);
  };
  for (const { flag, texts, existingKeys, keyOf } of usedRemovals(flags)) {
    const values = existingKeys(before) ?? [];
    for (const text of texts) {
      if (!values.includes(keyOf?.(text) ?? text)) warn(flag, text);
    }
  }
  const ports = before.EndpointSpec?.Ports ?? [];
  for (const text of flags.publishRm ?? []) {
    if (!ports.some((port) => isRemovedPort(port, [text]))) warn("--publish-rm", text);
  }
  return warnings;
}

/**
 * Whether `--publish-rm` matches a port. Only the target port counts: "80" and "8080:80" match port 80 of any protocol,
 * "80/udp" only UDP. With an address, only the port on that address matches.
 */
export function isRemovedPort(port: PortJson, texts: readonly string[]): boolean {
  return texts.some((text) => {
    const namesProtocol = /\/|protocol=/.test(text);
    return parsePublish(text, "--publish-rm").some(
      ({ TargetPort, Protocol, HostIP = port.HostIP }) =>
        TargetPort === port.TargetPort &&
        HostIP === port.HostIP &&
        (!namesProtocol || Protocol === (port.Protocol ?? "tcp")),
    );
  });
}

/** The hostname in a `--host-rm` value: "name", "name:ip" or "name=ip". */
export function hostNameOf(text: string): string {
  return /^[^:=]*/.exec(text)?.[0] ?? text;
}

function usedRemovals(flags: ServiceFlags) {
  return Object.entries(removals).map(([field, removal]) => ({
    ...removal,
    flag: `--${kebabCase(field)}`,
    texts: flags[field as RemovalFlag] ?? [],
  }));
}
