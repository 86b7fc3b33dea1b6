import { defined } from "../../base/defined.ts";
import { anything, type Decode } from "../fields/decode.ts";
import { child, isNull, type MapTree, withChild } from "../load/tree.ts";
import type { Problems, SourceLocation } from "../problems.ts";
import { acceptKey } from "./answers.ts";
import { type BackupFields, backupKey } from "./decode-backup.ts";
import {
  type ConfigFields,
  config,
  type NetworkFields,
  network,
  type OnUndo,
  onUndoKey,
  type SecretFields,
  type StackVolumeFields,
  secret,
  topLevel,
  volume,
} from "./decode-objects.ts";
import { type ServiceFields, service } from "./decode-service.ts";

/** A decoded service, and its tree with the source locations. */
export interface ProjectService {
  readonly name: string;
  readonly fields: ServiceFields;
  /** The raw value of `build`. `fields` has the decoded value only if images are being built. */
  readonly writtenBuild?: unknown;
  readonly tree: MapTree;
}

/** The decoded compose files. Every value has the right type, but references are not checked yet. */
export interface Project {
  readonly version?: string;
  readonly name?: string;
  readonly backup?: BackupFields;
  readonly onUndo?: OnUndo;
  readonly answers?: readonly string[];
  readonly services: readonly ProjectService[];
  readonly networks: Readonly<Record<string, NetworkFields>>;
  readonly volumes: Readonly<Record<string, StackVolumeFields>>;
  readonly secrets: Readonly<Record<string, SecretFields>>;
  readonly configs: Readonly<Record<string, ConfigFields>>;
  /** The source locations of objects, by paths such as "secrets.key". */
  readonly locations: ReadonlyMap<string, SourceLocation>;
}

/** Decodes the merged tree. Invalid values are reported and omitted. */
export function decodeProject(tree: MapTree, problems: Problems, buildsImages = false): Project {
  const {
    version,
    name,
    [backupKey]: backup,
    [onUndoKey]: onUndo,
    [acceptKey]: answers,
  } = topLevel(tree, "", problems) ?? {};
  const locations = new Map<string, SourceLocation>();
  const read = <T extends object>(section: string, decode: Decode<T>): Record<string, T> =>
    decodeSection(tree, section, decode, problems, locations);
  return {
    ...defined({ version, name, backup, onUndo, answers: answers?.flat() }),
    services: decodeServices(tree, problems, buildsImages),
    networks: read("networks", network),
    volumes: read("volumes", volume),
    secrets: read("secrets", secret),
    configs: read("configs", config),
    locations,
  };
}

/** The source location of a field of a service, or of the service when the field is missing. */
export function locationOf({ tree }: ProjectService, ...keys: readonly string[]): SourceLocation {
  let location = tree.location;
  let map: MapTree = tree;
  for (const key of keys) {
    const entry = map.entries.get(key);
    if (entry === undefined) break;
    location = entry.keyLocation;
    if (entry.value.kind !== "map") break;
    map = entry.value;
  }
  return location;
}

const namePattern = /^(?!__proto__$)\w[\w.-]*$/;

function decodeServices(
  tree: MapTree,
  problems: Problems,
  buildsImages: boolean,
): ProjectService[] {
  const section = child(tree, "services");
  if (section?.kind !== "map") return [];
  return [...section.entries].flatMap(([name, { keyLocation, value }]) => {
    // `docker stack` skips "x-" entries as extensions. To Compose they are ordinary names.
    if (name.startsWith("x-") && !problems.isComposeMode) return [];
    checkName("service", name, keyLocation, problems);
    const path = `services.${name}`;
    // Skip `build` when not building, so that an invalid value does not block the deploy.
    const toDecode =
      buildsImages || value.kind !== "map" ? value : withChild(value, "build", undefined);
    const fields = service(toDecode, path, problems);
    if (fields === undefined || value.kind !== "map") return [];
    const build = child(value, "build");
    const writtenBuild = (build && anything(build, path, problems)) ?? undefined;
    return [{ name, fields, writtenBuild, tree: { ...value, location: keyLocation } }];
  });
}

function decodeSection<T extends object>(
  tree: MapTree,
  sectionName: string,
  decode: Decode<T>,
  problems: Problems,
  locations: Map<string, SourceLocation>,
): Record<string, T> {
  const section = child(tree, sectionName);
  if (section?.kind !== "map") return {};
  const found: Record<string, T> = {};
  for (const [key, { keyLocation, value }] of section.entries) {
    if (key.startsWith("x-") && !problems.isComposeMode) continue;
    locations.set(`${sectionName}.${key}`, keyLocation);
    const singular = sectionName.slice(0, -1);
    checkName(singular, key, keyLocation, problems);
    const fields = isNull(value) ? ({} as T) : decode(value, `${sectionName}.${key}`, problems);
    if (fields !== undefined) found[key] = fields;
  }
  return found;
}

function checkName(noun: string, name: string, location: SourceLocation, problems: Problems): void {
  if (namePattern.test(name)) return;
  problems.error(
    location,
    `"${name}" cannot be the name of a ${noun}: use letters, digits, ., _ and -`,
  );
}
