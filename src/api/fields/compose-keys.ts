import { serviceKeys } from "./compose-service-keys.ts";
import { applied, each, refused, table, warned } from "./field.ts";

// These tables say whether each key is applied, ignored with a warning, or refused. Values in `except` are accepted
// silently. A "list" or "map" table describes each item of a list, or each value of a map.

const common = {
  ...each("name labels", applied()),
  external: applied("the old form, a map with name, works too"),
};

export const subnetKeys = table(
  {
    ...each("subnet gateway ip_range", applied()),
    aux_addresses: warned("set an ip_range without these addresses"),
  },
  "list",
);

export const ipamKeys = table({
  driver: applied("the daemon refuses all but default"),
  config: subnetKeys,
  options: warned("the default driver has no options"),
});

export const networkKeys = table(
  {
    ...common,
    ...each("driver driver_opts attachable internal enable_ipv6", applied()),
    ipam: ipamKeys,
    enable_ipv4: warned("networks always have IPv4", { except: [true] }),
  },
  "map",
);

export const secretKeys = table(
  {
    ...common,
    ...each("file environment template_driver", applied()),
    ...each("driver driver_opts", warned("secrets are kept by the cluster")),
  },
  "map",
);

/** The keys of a compose file, in their long syntax. */
export const composeKeys = table({
  version: applied("all keys work in each version"),
  name: applied("`stack config` prints it; the stack's name comes from the command line"),
  include: applied("each a path, or a map with path, env_file and project_directory"),
  services: serviceKeys,
  networks: networkKeys,
  volumes: table({ ...common, ...each("driver driver_opts", applied()) }, "map"),
  secrets: secretKeys,
  configs: table(
    { ...common, ...each("file environment content template_driver", applied()) },
    "map",
  ),
  "x-skep-accept": applied("the findings of the change guard that the next deploy accepts"),
  "x-skep-backup": applied("backups for all volumes of the file"),
  "x-skep-mounts": applied("how `skep deploy` handles relative mounts such as `./data`"),
  "x-skep-on-undo": applied("what a command does about findings of the change guard"),
  models: refused("run the model's server as a service"),
});
