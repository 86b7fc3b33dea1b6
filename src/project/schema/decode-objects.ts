import {
  composeKeys,
  ipamKeys,
  networkKeys,
  secretKeys,
  subnetKeys,
} from "../../api/fields/compose-keys.ts";
import {
  anyText,
  choice,
  type Decode,
  type Decoded,
  decoder,
  flag,
  list,
  mapOf,
  nonEmptyText,
  optionalText,
  record,
  text,
} from "../fields/decode.ts";
import { acceptKey, answerLists } from "./answers.ts";
import { backup, backupKey } from "./decode-backup.ts";
import { mountKinds, mountsKey } from "./project-paths.ts";

/** The top-level key that selects what a command does about findings of the change guard. */
export const onUndoKey = "x-skep-on-undo";
/** The service label in which `stack deploy` records that the key says `refuse`. */
export const onUndoLabel = "io.skep.on-undo";
export const onUndoChoices = ["ask", "warn", "refuse", "refuse-all"] as const;
export type OnUndo = (typeof onUndoChoices)[number];

// The second argument of `mapOf` is the default for a key without a value. That of `record` lists the keys that are
// ignored or rejected.
const common = { name: nonEmptyText, external: flag, labels: mapOf(anyText, "") };

/** Decodes a top-level network. */
export const network = record(
  {
    ...common,
    driver: optionalText,
    driver_opts: mapOf(anyText, ""),
    attachable: flag,
    internal: flag,
    enable_ipv6: flag,
    ipam: record(
      {
        driver: optionalText,
        config: list(
          record(
            { subnet: nonEmptyText, gateway: nonEmptyText, ip_range: nonEmptyText },
            subnetKeys,
          ),
        ),
      },
      ipamKeys,
    ),
  },
  networkKeys,
);

/** Decodes a top-level volume. */
export const volume = record({ ...common, driver: optionalText, driver_opts: mapOf(anyText, "") });

/** Decodes a top-level secret. */
export const secret = record(
  { ...common, file: nonEmptyText, environment: nonEmptyText, template_driver: optionalText },
  secretKeys,
);

/** Decodes a top-level config. */
export const config = record({
  ...common,
  file: nonEmptyText,
  environment: nonEmptyText,
  content: text,
  template_driver: optionalText,
});

/** Checks that a section is a map. Its values are decoded one by one elsewhere. */
const section: Decode<Record<string, never>> = decoder("a map", (tree, path, problems) => {
  if (tree.kind !== "map") problems.error(tree.location, `${path} must be a map`);
  return {};
});

export const topLevel = record(
  {
    version: decoder("3 to 3.13", (tree, path, problems) => {
      const value = anyText(tree, path, problems);
      if (value === "") return undefined;
      if (value === undefined || /^3(\.\d+)?$/.test(value)) return value;
      problems.error(tree.location, `version ${value} is not supported: use 3 to 3.13, or omit it`);
      return undefined;
    }),
    name: nonEmptyText,
    services: section,
    networks: section,
    volumes: section,
    secrets: section,
    configs: section,
    // Decoded later by `readProjectPaths`, which needs the mounts of the services.
    [mountsKey]: decoder(`a map from paths to one of ${mountKinds.join(", ")}`, () => undefined),
    [backupKey]: backup,
    [acceptKey]: answerLists,
    [onUndoKey]: choice(...onUndoChoices),
  },
  composeKeys,
);

export type NetworkFields = Decoded<typeof network>;
export type StackVolumeFields = Decoded<typeof volume>;
export type SecretFields = Decoded<typeof secret>;
export type ConfigFields = Decoded<typeof config>;
