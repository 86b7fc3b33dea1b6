import {
  attachmentKeys,
  bindKeys,
  buildKeys,
  buildSecretKeys,
  dependencyKeys,
  mountKeys,
  portKeys,
  serviceKeys,
} from "../../api/fields/compose-service-keys.ts";
import { imageMountRefusal } from "../../api/syntax/image-mounts.ts";
import { portAddressShape, readPortAddress } from "../../api/syntax/port-addresses/port-address.ts";
import { tmpfsOptionExamples } from "../../api/syntax/tmpfs-options.ts";
import {
  anyText,
  bytes,
  choice,
  type Decode,
  type Decoded,
  decoder,
  duration,
  fileMode,
  flag,
  integer,
  list,
  mapOf,
  nonEmptyText,
  optionalText,
  record,
  text,
  textOrNumber,
} from "../fields/decode.ts";
import { decodersOf } from "../fields/field-keys.ts";
import { lenient, lenientInStacks } from "../fields/lenient.ts";
import { containerFields } from "../fields/service-fields.ts";
import { recursiveWords } from "../values/bind-recursive.ts";
import { resemblesReadOnly } from "../values/protective-options.ts";
import { autoscale } from "./decode-autoscale.ts";
import { deploy, healthcheck } from "./decode-deploy.ts";
import { privilegeDecoders } from "./decode-privileges.ts";
import { extensionRoutes, routes } from "./decode-routes.ts";
import { readTmpfsItem } from "./tmpfs-item.ts";

const absolutePath: Decode<string> = decoder("an absolute path", (tree, path, problems) => {
  const value = nonEmptyText(tree, path, problems);
  if (value === undefined || value.startsWith("/")) return value;
  problems.error(tree.location, `${path} must be an absolute path, not "${value}"`);
  return undefined;
});

const portAddress: Decode<string> = decoder(portAddressShape, (tree, path, problems) => {
  const value = optionalText(tree, path, problems);
  const address = value && readPortAddress(normalizeAddress(value));
  if (value !== undefined && address === undefined) {
    problems.error(tree.location, `${path} must be ${portAddressShape}, not "${value}"`);
  }
  return address;
});

// Resolves "localhost", and strips leading zeros, which are only padding: Docker has never read them as octal.
function normalizeAddress(text: string): string {
  if (/^localhost\.?$/i.test(text)) return "127.0.0.1";
  return /^[\d./]+$/.test(text) ? text.replace(/\b0+\B/g, "") : text;
}

const port = record(
  {
    mode: choice("ingress", "host"),
    // `checkPortAddresses` refuses an invalid address that would open a port.
    host_ip: lenientInStacks(portAddress),
    // Whether tasks see the client's source address.
    source: choice("keep", "hide"),
    target: integer(1, 65_535),
    published: integer(0, 65_535),
    protocol: choice("tcp", "udp", "sctp"),
    name: text,
  },
  portKeys,
);

const supportedMountType = choice("volume", "bind", "tmpfs");
const mountType = decoder(supportedMountType.shape, (tree, path, problems) => {
  if (tree.kind !== "scalar" || tree.text !== "image")
    return supportedMountType(tree, path, problems);
  problems.error(tree.location, `${path}: ${imageMountRefusal}`);
  return undefined;
});

const volume = record(
  {
    type: mountType,
    source: optionalText,
    target: absolutePath,
    read_only: flag,
    bind: record(
      {
        propagation: choice("shared", "slave", "private", "rshared", "rslave", "rprivate"),
        create_host_path: flag,
        // Any value but `true` may be meant to hide or protect the submounts.
        recursive: lenientInStacks(
          choice(...recursiveWords),
          (tree) => tree.kind !== "scalar" || tree.text !== "true",
        ),
      },
      bindKeys,
    ),
    volume: record({ nocopy: flag, subpath: text, labels: mapOf(anyText, "") }),
    tmpfs: record({ size: bytes, mode: fileMode }),
  },
  mountKeys,
);

const fileKeys = {
  source: nonEmptyText,
  target: optionalText,
  uid: textOrNumber,
  gid: textOrNumber,
  mode: fileMode,
};
const fileReference = record(fileKeys);
const secretReference = record({ ...fileKeys, env: nonEmptyText });

const extraHost: Decode<string> = decoder("NAME:IP", (tree, path, problems) => {
  const host = nonEmptyText(tree, path, problems);
  if (host === undefined || /^[^:\s][^:]*: *\S+$/.test(host)) return host;
  problems.error(tree.location, `${path} must be name:ip, not "${host}"`);
  return undefined;
});

const tmpfs: Decode<string> = decoder(
  "a path, which may end in options such as :size=64m,mode=1777,exec,uid=1000",
  (tree, path, problems) => {
    const mount = nonEmptyText(tree, path, problems);
    if (mount === undefined) return undefined;
    const item = readTmpfsItem(mount);
    for (const option of item?.unknown ?? []) {
      const known = `ro, size, mode, and others such as ${tmpfsOptionExamples}`;
      const { location } = tree;
      if (resemblesReadOnly(option))
        problems.drop({
          location,
          message: `${path}: ${option} is not an option; did you mean ro?`,
        });
      else
        problems.warn(location, `${path}: the option ${option} is ignored; a tmpfs takes ${known}`);
    }
    if (item !== undefined) return mount;
    problems.error(
      tree.location,
      `${path} must be /path or /path:size=64m,mode=1777, not "${mount}"`,
    );
    return undefined;
  },
);

/** Decodes a ulimit: one number for both limits, or a map with soft and hard. */
const limit: Decode<number | { soft?: number; hard?: number }> = decoder(
  "a number, or a map with soft and hard; -1 is unlimited",
  (tree, path, problems) =>
    tree.kind === "map"
      ? record({ soft: integer(-1), hard: integer(-1) })(tree, path, problems)
      : integer(-1)(tree, path, problems),
);

const build = record(
  {
    context: nonEmptyText,
    dockerfile: optionalText,
    dockerfile_inline: nonEmptyText,
    args: mapOf(anyText, null),
    target: optionalText,
    labels: mapOf(anyText, ""),
    tags: list(nonEmptyText),
    no_cache: flag,
    pull: flag,
    network: optionalText,
    extra_hosts: list(extraHost),
    shm_size: bytes,
    platforms: list(nonEmptyText),
    additional_contexts: mapOf(nonEmptyText),
    ssh: mapOf(anyText, ""),
    secrets: list(record({ source: nonEmptyText, target: optionalText }, buildSecretKeys)),
  },
  buildKeys,
);

/**
 * Decodes a service in long syntax. The second argument of `record` lists the keys that are ignored or rejected. That
 * of `mapOf` is the default for a key without a value. `lenient` skips an invalid value with a warning.
 */
export const service = record(
  {
    ...decodersOf(containerFields),
    ...privilegeDecoders,
    build,
    cap_add: list(nonEmptyText),
    cap_drop: list(nonEmptyText),
    configs: list(fileReference),
    depends_on: mapOf(
      record(
        {
          condition: choice("service_started", "service_healthy", "service_completed_successfully"),
          required: flag,
          restart: flag,
        },
        dependencyKeys,
      ),
    ),
    deploy,
    dns: list(optionalText),
    dns_opt: list(nonEmptyText),
    dns_search: list(optionalText),
    env_file: list(record({ path: nonEmptyText, required: flag, format: choice("raw") })),
    environment: mapOf(anyText, null),
    extra_hosts: list(extraHost),
    group_add: list(textOrNumber),
    healthcheck,
    image: nonEmptyText,
    labels: mapOf(anyText, ""),
    logging: record({ driver: optionalText, options: mapOf(anyText, "") }),
    networks: mapOf(
      record({ aliases: list(optionalText), driver_opts: mapOf(anyText, "") }, attachmentKeys),
      null,
    ),
    ports: list(port),
    restart: text,
    routes,
    secrets: list(secretReference),
    stop_delay: duration,
    stop_drain_period: duration,
    sysctls: mapOf(anyText, ""),
    tmpfs: list(tmpfs),
    ulimits: mapOf(limit),
    volumes: list(volume),
    "x-access-log": lenient(flag),
    "x-autoscale": autoscale,
    "x-routes": extensionRoutes,
  },
  serviceKeys,
);

export type ServiceFields = Decoded<typeof service>;
export type BuildFields = Decoded<typeof build>;
export type VolumeFields = Decoded<typeof volume>;
export type FileReferenceFields = Decoded<typeof fileReference>;
