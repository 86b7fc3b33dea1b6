import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { readPortAddress } from "../../api/syntax/port-addresses/port-address.ts";
import { errorMessage } from "../../base/errors.ts";
import { canonicalIp } from "../../base/ip.ts";
import type { BridgeDefaults } from "../../local-networks/bridge-defaults.ts";
import { parseSeccompProfile } from "../../model/containers/seccomp-profile.ts";
import { defaultMetadataAddresses } from "../../network/isolation/metadata-rules.ts";
import type { UlimitSpec } from "../../runtime/container-spec.ts";
import type { ContainerDefaults } from "../../runtime/oci/container-defaults.ts";
import { badOption } from "./option-checks.ts";
import { isEnabled, listOption, type RawValue, stringOption } from "./option-values.ts";
import type { UnappliedOption } from "./unapplied-options.ts";

/** Daemon-wide defaults for containers, tasks and their networks. */
export interface ContainerOptions {
  readonly containerDefaults: ContainerDefaults;
  readonly bridgeDefaults: BridgeDefaults;
  /** The addresses that "host-gateway" resolves to. If empty, the address of the container's bridge is used. */
  readonly hostGatewayIps: readonly string[];
  /** The addresses of the cloud's metadata service. */
  readonly metadataAddresses: readonly string[];
  readonly allowsBuildMetadata: boolean;
}

const ulimitNames =
  "as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack".split(
    " ",
  );

/**
 * Reads the container defaults. An invalid value may have been in daemon.json for a long time, so it is ignored and
 * reported instead of preventing the start. Only with `--validate` does it throw INVALID_ARGUMENT.
 */
export function readContainerOptions(values: ReadonlyMap<string, RawValue>): {
  options: ContainerOptions;
  unapplied: UnappliedOption[];
} {
  const unapplied: UnappliedOption[] = [];
  const read = <T>(
    name: string,
    parse: (text: string) => T,
    text = stringOption(values, name, ""),
  ) => {
    try {
      return text === "" ? undefined : parse(text);
    } catch (error) {
      if (isEnabled(values, "validate")) throw error;
      unapplied.push({ text: `${errorMessage(error)}, so it is ignored`, affectsSecurity: true });
      return undefined;
    }
  };
  const limits = listOption(values, "default-ulimit").flatMap(
    (text) => read("default-ulimit", parseUlimit, text) ?? [],
  );
  const options = {
    containerDefaults: {
      // Of several limits with the same name, the last one counts.
      ulimits: [...new Map(limits.map((limit) => [limit.name, limit])).values()],
      seccomp: read("seccomp-profile", readSeccomp),
      noNewPrivileges: isEnabled(values, "no-new-privileges"),
    },
    bridgeDefaults: {
      hostIp: read("ip", parseHostIp),
      mtu: read("mtu", parseMtu),
      isolates: values.has("icc") && !isEnabled(values, "icc"),
    },
    hostGatewayIps: addressesOf(values, "host-gateway-ip"),
    metadataAddresses: values.has("cloud-metadata-address")
      ? addressesOf(values, "cloud-metadata-address")
      : defaultMetadataAddresses,
    allowsBuildMetadata: isEnabled(values, "allow-build-cloud-metadata"),
  };
  return { options, unapplied };
}

/** Parses NAME=SOFT[:HARD]. -1 means unlimited, and so does a number that is too large to represent. */
function parseUlimit(text: string): UlimitSpec {
  const [, name = "", soft = "", hard = soft] =
    /^(\w+)=(-1|\d{1,19})(?::(-1|\d{1,19}))?$/.exec(text) ?? [];
  const size = (limit: string) => (limit === "-1" ? Number.POSITIVE_INFINITY : Number(limit));
  if (!ulimitNames.includes(name) || size(soft) > size(hard)) {
    throw badOption(
      "default-ulimit",
      text,
      "a limit such as nofile=1024:4096, the lower number first",
    );
  }
  const value = (limit: string) => (Number.isSafeInteger(size(limit)) ? size(limit) : -1);
  return { name, soft: value(soft), hard: value(hard) };
}

function readSeccomp(path: string): ContainerDefaults["seccomp"] {
  if (path === "builtin") return undefined;
  if (path === "unconfined") return { source: path, profile: path };
  try {
    return { source: path, profile: parseSeccompProfile(readFileSync(path, "utf8")) };
  } catch (error) {
    throw badOption("seccomp-profile", path, `a file with a profile (${errorMessage(error)})`);
  }
}

// 0.0.0.0 is dockerd's default, and means all addresses of both IPv4 and IPv6.
function parseHostIp(text: string): string | undefined {
  const address = isIP(text) === 0 ? undefined : readPortAddress(text);
  if (address === undefined) throw badOption("ip", text, "an address of a host");
  return address === "0.0.0.0" ? undefined : address;
}

function parseMtu(text: string): number | undefined {
  const mtu = Number(text);
  const isNumber = /^\d+$/.test(text);
  if (isNumber && mtu === 0) return undefined; // 0 selects the default
  if (isNumber && mtu >= 68 && mtu <= 65_535) return mtu;
  throw badOption("mtu", text, "a whole number from 68 to 65535");
}

function addressesOf(values: ReadonlyMap<string, RawValue>, name: string): string[] {
  return listOption(values, name)
    .filter((text) => text !== "")
    .map((text) => {
      const address = canonicalIp(text);
      if (address === undefined) throw badOption(name, text, "an IP address");
      return address;
    });
}
