import { isDeepStrictEqual } from "node:util";
import { stringify } from "yaml";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type {
  ContainerSpecJson,
  FileTargetJson,
  MountJson,
  ServiceSpecJson,
} from "../../api/wire/service.ts";
import { scopedName } from "../names.ts";
import type { StackState } from "../specs/stack-state.ts";
import { recursiveWordOf } from "../values/bind-recursive.ts";
import { containerKeys, deployFields, imageOf, portsOf } from "./export-fields.ts";
import { compact, unlessDefault, userDefinedLabels } from "./export-values.ts";

type Section = "networks" | "volumes" | "secrets" | "configs";
/** Adds an object to a top-level section, and returns its key. Without a definition it is external. */
type Declare = (section: Section, name: string, definition?: object) => string;

/**
 * Generates a compose file for the services of a running stack. It declares networks, secrets and configs as external,
 * because a deployment cannot change them, and secret data cannot be read back. `textOf` writes each string.
 */
export function exportStack(
  stack: string,
  state: Pick<StackState, "services" | "networks"> & Partial<StackState>,
  textOf: (value: string) => string = escapeDollars,
): string {
  const prefix = scopedName(stack, "");
  const shortName = (name: string) => (name.startsWith(prefix) ? name.slice(prefix.length) : name);
  const sections: Partial<Record<Section, Record<string, { name: string }>>> = {};
  const declare: Declare = (section, name, definition = { external: true }) => {
    const objects = sections[section] ?? {};
    let key = shortName(name).replaceAll(/[^\w.-]/g, "");
    const object = { name, ...definition };
    // Two mounts of one volume may have different labels, so they need separate entries.
    while (key in objects && !isDeepStrictEqual(objects[key], object)) key += "_";
    sections[section] = { ...objects, [key]: object };
    return key;
  };
  const networkNames = new Map(state.networks.map(({ Id, Name }) => [Id, Name]));
  // Look names up by id: the name in a stored reference may not match its id.
  const files = [...(state.secrets ?? []), ...(state.configs ?? [])];
  const fileNames = new Map(files.map(({ ID, Spec }) => [ID, Spec.Name]));
  const services = state.services.map(({ Spec }) => {
    const name = shortName(Spec.Name);
    const networks = (Spec.TaskTemplate.Networks ?? []).map(
      ({ Target = "", Aliases = [], DriverOpts }) => {
        // A deploy adds the service's short name as an alias, so omit one occurrence of it.
        const aliases = Aliases.filter((_, index) => index !== Aliases.lastIndexOf(name));
        const key = declare("networks", networkNames.get(Target) ?? Target);
        return [key, compact({ aliases, driver_opts: DriverOpts }) ?? null];
      },
    );
    return [name, serviceFields(Spec, Object.fromEntries(networks), fileNames, declare)];
  });
  const replacer = (_key: unknown, value: unknown) =>
    typeof value === "string" ? textOf(value) : value;
  return stringify({ services: Object.fromEntries(services), ...sections }, replacer, {
    lineWidth: 0,
    nullStr: "",
    aliasDuplicateObjects: false,
    compat: "yaml-1.1",
  });
}

/** "$$" keeps a dollar sign from being read as the start of a variable. */
export function escapeDollars(text: string): string {
  return text.split("$").join("$$");
}

function serviceFields(
  spec: ServiceSpecJson,
  networks: object,
  fileNames: ReadonlyMap<string, string>,
  declare: Declare,
): object | undefined {
  const { ContainerSpec: container = {}, LogDriver } = spec.TaskTemplate;
  return compact({
    image: imageOf(spec),
    ...containerKeys(container),
    ports: portsOf(spec),
    networks,
    volumes: container.Mounts?.flatMap((mount) =>
      tmpfsItemOf(mount) ? [] : [volumeOf(mount, declare)],
    ),
    tmpfs: container.Mounts?.flatMap((mount) => tmpfsItemOf(mount) ?? []),
    ...secretAndConfigFields(container, fileNames, declare),
    logging: compact({ driver: LogDriver?.Name, options: LogDriver?.Options }),
    deploy: deployFields(spec),
  });
}

function secretAndConfigFields(
  { Secrets, Configs }: ContainerSpecJson,
  names: ReadonlyMap<string, string>,
  declare: Declare,
): object {
  const reference = (source: string, file: FileTargetJson | undefined) => {
    const options = compact({
      target: unlessDefault(source, file?.Name),
      uid: unlessDefault("0", file?.UID),
      gid: unlessDefault("0", file?.GID),
      mode: unlessDefault("0444", file && `0${file.Mode.toString(8)}`),
    });
    return options === undefined ? source : { source, ...options };
  };
  return {
    secrets: Secrets?.map(({ SecretID, SecretName, File }) =>
      reference(declare("secrets", names.get(SecretID) ?? SecretName), File),
    ),
    configs: Configs?.map(({ ConfigID, ConfigName, File }) =>
      reference(declare("configs", names.get(ConfigID) ?? ConfigName), File),
    ),
  };
}

// Only the service's `tmpfs` key can express extra mount options. Other tmpfs mounts are exported under `volumes`.
function tmpfsItemOf({ Target, ReadOnly, TmpfsOptions = {} }: MountJson): string | undefined {
  const { SizeBytes, Mode, Options = [] } = TmpfsOptions;
  if (Options.length === 0) return undefined;
  const options = [
    ...(ReadOnly ? ["ro"] : []),
    ...(SizeBytes ? [`size=${SizeBytes}`] : []),
    ...(Mode ? [`mode=${Mode.toString(8)}`] : []),
    ...Options.map((words) => words.join("=")),
  ];
  return `${Target}:${options.join(",")}`;
}

function volumeOf(mount: MountJson, declare: Declare): object | undefined {
  const {
    Type = "volume",
    Source,
    BindOptions = {},
    VolumeOptions = {},
    TmpfsOptions = {},
  } = mount;
  const { Labels, DriverConfig, NoCopy, Subpath } = VolumeOptions;
  const settings = compact({
    labels: userDefinedLabels(Labels),
    driver: DriverConfig?.Name,
    driver_opts: DriverConfig?.Options,
  });
  // Only volumes that the stack defines have its label.
  const isExternal =
    Labels?.[stackLabel] === undefined && Object.keys(DriverConfig ?? {}).length === 0;
  const definition = isExternal ? undefined : (settings ?? {});
  return compact({
    type: Type,
    source: Type === "volume" && Source ? declare("volumes", Source, definition) : Source,
    target: mount.Target,
    read_only: mount.ReadOnly,
    bind: compact({
      propagation: BindOptions.Propagation,
      create_host_path: BindOptions.CreateMountpoint,
      recursive: recursiveWordOf(BindOptions),
    }),
    volume: compact({ nocopy: NoCopy, subpath: Subpath, labels: isExternal ? Labels : undefined }),
    tmpfs: compact({ size: TmpfsOptions.SizeBytes, mode: TmpfsOptions.Mode }),
  });
}
