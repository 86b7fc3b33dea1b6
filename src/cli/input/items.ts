import { isIP } from "node:net";
import { imageMountRefusal } from "../../api/syntax/image-mounts.ts";
import type {
  GenericResourceJson,
  MountJson,
  NetworkAttachmentConfigJson,
} from "../../api/wire/service.ts";
import { invalidArgument } from "../../base/errors.ts";
import { recursiveOptions, recursiveWords } from "../../project/values/bind-recursive.ts";
import {
  invalid,
  parseBoolean,
  parseBytes,
  parseChoice,
  parseEntries,
  splitPair,
} from "../../project/values/values.ts";

const mountTypes = ["bind", "volume", "tmpfs"] as const;

/** Parses one `--network`: a name, or name=NAME,alias=OTHER,driver-opt=k=v. */
export function parseNetwork(text: string, flag = "--network"): NetworkAttachmentConfigJson {
  if (text === "") throw invalid(flag, text, "the name of a network");
  if (!text.includes("=")) return { Target: text };
  const network: NetworkAttachmentConfigJson = {};
  for (const [key, value] of parseEntries(text)) {
    if (key === "name") network.Target = value;
    else if (key === "alias") network.Aliases = [...(network.Aliases ?? []), value];
    else if (key === "driver-opt") {
      const [option, setting] = splitPair(value);
      if (option === "" || setting === "") throw invalid(`${flag} driver-opt`, value, "key=value");
      network.DriverOpts = { ...network.DriverOpts, [option]: setting };
    } else throw invalid(flag, text, "NAME or name=NAME[,alias=OTHER][,driver-opt=k=v]");
  }
  if ((network.Target ?? "") === "") throw invalid(flag, text, "given a name=NAME");
  if (network.Aliases?.includes("") === true) {
    throw invalid(flag, text, "given a name after each alias=");
  }
  return network;
}

/** Parses one `--mount`. */
export function parseMount(text: string, flag = "--mount"): MountJson {
  const entries = parseEntries(text);
  const type = entries.find(([key]) => key === "type")?.[1] ?? "volume";
  if (type === "image") throw invalidArgument(`${flag}: ${imageMountRefusal}`);
  const mount: MountJson = { Type: parseChoice(`${flag} type`, type, mountTypes) };
  for (const [key, value] of entries)
    Object.assign(mount, mountChange(mount, key, value, text, flag));
  if ((mount.Target ?? "") === "") throw invalid(flag, text, "given a target=/path");
  if (mount.Type === "bind" && (mount.Source ?? "") === "") {
    throw invalid(flag, text, "given a source=/path, because it is a bind mount");
  }
  return mount;
}

/** The field of a mount that one entry of `--mount` sets. */
function mountChange(
  { BindOptions, VolumeOptions, TmpfsOptions }: MountJson,
  key: string,
  value: string,
  text: string,
  flag: string,
): MountJson {
  const subject = `${flag} ${key}`;
  const bind = (more: typeof BindOptions) => ({ BindOptions: { ...BindOptions, ...more } });
  const volume = (more: typeof VolumeOptions) => ({ VolumeOptions: { ...VolumeOptions, ...more } });
  const driver = VolumeOptions?.DriverConfig;
  const pair = () => {
    const [name, setting] = splitPair(value);
    if (name === "") throw invalid(subject, value, "key=value");
    return { [name]: setting };
  };
  switch (key) {
    case "type":
      return {};
    case "source":
    case "src":
      return { Source: value };
    case "target":
    case "dst":
    case "destination":
      return { Target: value };
    case "readonly":
    case "ro":
      return { ReadOnly: parseBoolean(`${flag} readonly`, value) };
    case "bind-propagation":
      return bind({ Propagation: value });
    case "bind-nonrecursive":
      return bind({ NonRecursive: parseBoolean(subject, value) });
    case "bind-recursive":
      return bind(recursiveOptions(parseChoice(subject, value, recursiveWords)));
    case "bind-create-src":
      return bind({ CreateMountpoint: parseBoolean(subject, value) });
    case "volume-nocopy":
      return volume({ NoCopy: parseBoolean(subject, value) });
    case "volume-subpath":
      return volume({ Subpath: value });
    case "volume-label":
      return volume({ Labels: { ...VolumeOptions?.Labels, ...pair() } });
    case "volume-driver":
      return volume({ DriverConfig: { ...driver, Name: value } });
    case "volume-opt":
      return volume({ DriverConfig: { ...driver, Options: { ...driver?.Options, ...pair() } } });
    case "tmpfs-size":
      return { TmpfsOptions: { ...TmpfsOptions, SizeBytes: parseBytes(subject, value) } };
    case "tmpfs-mode":
      if (!/^[0-7]{1,4}$/.test(value)) throw invalid(subject, value, "an octal mode such as 1777");
      return { TmpfsOptions: { ...TmpfsOptions, Mode: Number.parseInt(value, 8) } };
    default:
      throw invalid(
        flag,
        text,
        `a list of fields such as type, source, target or readonly; "${key}" is unknown`,
      );
  }
}

/** Parses one `--placement-pref`. */
export function parsePreference(
  text: string,
  flag = "--placement-pref",
): { Spread: { SpreadDescriptor: string } } {
  const match = /^spread=(.+)$/.exec(text);
  if (match?.[1] === undefined) throw invalid(flag, text, "spread=node.labels.KEY");
  return { Spread: { SpreadDescriptor: match[1] } };
}

/** The inverse of `parsePreference`. */
export function preferenceText({ Spread }: { Spread?: { SpreadDescriptor?: string } }): string {
  return `spread=${Spread?.SpreadDescriptor ?? ""}`;
}

/** Parses one `--host`, name:ip or name=ip, into the API's form "ip name". An IPv6 address may be in brackets. */
export function parseHost(text: string, flag = "--host"): string {
  const [, name = "", bracketed, plain] = /^([^:=\s]+)[:=](?:\[(.*)\]|(.*))$/.exec(text) ?? [];
  const ip = bracketed ?? plain ?? "";
  const isAddress = isIP(ip) !== 0 || ip === "host-gateway";
  if (name === "" || !isAddress) throw invalid(flag, text, "name:ip such as db:10.0.0.5");
  return `${ip} ${name}`;
}

/** Parses one `--ulimit`: name=soft[:hard]. */
export function parseUlimit(
  text: string,
  flag = "--ulimit",
): { Name: string; Soft: number; Hard: number } {
  const match = /^(\w+)=(-?\d+)(?::(-?\d+))?$/.exec(text);
  if (match === null) throw invalid(flag, text, "name=soft[:hard] such as nofile=1024:2048");
  const [, name = "", soft = "", hard = soft] = match;
  return { Name: name, Soft: Number(soft), Hard: Number(hard) };
}

/** Parses one `--generic-resource`: KIND=N is a number of units, KIND=VALUE is a named unit. */
export function parseGenericResource(
  text: string,
  flag = "--generic-resource",
): GenericResourceJson {
  const [kind, value] = splitPair(text);
  if (kind === "" || value === "") throw invalid(flag, text, "KIND=n");
  return /^\d+$/.test(value)
    ? { DiscreteResourceSpec: { Kind: kind, Value: Number(value) } }
    : { NamedResourceSpec: { Kind: kind, Value: value } };
}

/** The kind of a generic resource. */
export function resourceKind(resource: GenericResourceJson): string | undefined {
  return (resource.DiscreteResourceSpec ?? resource.NamedResourceSpec)?.Kind;
}

/**
 * For `--env NAME`, adds the value from the client's environment. The text stays as it is when the client has no such
 * variable.
 */
export function withClientValue(
  text: string,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  if (text.includes("=")) return text;
  const value = environment[text];
  return value === undefined ? text : `${text}=${value}`;
}
