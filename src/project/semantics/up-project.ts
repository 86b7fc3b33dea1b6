import { serviceKeys } from "../../api/fields/compose-service-keys.ts";
import { isRow } from "../../api/fields/field.ts";
import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import {
  child,
  type MapTree,
  map,
  partsOf,
  type Tree,
  textOf,
  withChild,
  withoutKeys,
} from "../load/tree.ts";
import { Problems, type SourceLocation } from "../problems.ts";
import { decodeProject, type Project } from "../schema/project.ts";
import type { StackModel, UpInfo, UpService } from "../schema/stack-model.ts";
import { type ClientInputs, rewriteContainer, withLiteralBraces } from "./container.ts";
import { type UpFields, upService } from "./decode-up.ts";
import { deployedSpecOf, keepsStackSemantics, ServiceDraft, type UpContext } from "./draft.ts";
import { withoutExtensions } from "./extensions.ts";
import { rewriteNameServers } from "./fixed-addresses.ts";
import { addAlias, networksOf, rewriteNetworks } from "./networks.ts";
import { splitService } from "./normalize-service.ts";
import { checkSingleHostAssumptions } from "./one-host.ts";
import { referencedObjects, withoutInactive } from "./profiles.ts";
import { readPullPolicy } from "./pull-policy.ts";
import { rewriteRestart } from "./restarts.ts";
import { withSanitizedNames } from "./sanitize-names.ts";
import { checkBoundVolumes, rewriteVolumes } from "./volumes.ts";

/**
 * Decodes the merged files, and translates them into a stack project that behaves as the files would under `docker
 * compose up`.
 */
export function decodeUpProject(
  fullTree: MapTree,
  context: UpContext,
  client: ClientInputs,
  problems: Problems,
): { readonly project: Project; readonly up: UpInfo } {
  const { tree: active, inactive } = withoutInactive(
    withoutExtensions(fullTree, context, problems),
    context,
    problems,
  );
  const tree = withoutUnreadable(withoutKeys(active, ["version"]), client);
  // Drop the warnings about the parts that were just removed.
  const activeLocations = new Set(locationsOf(tree));
  problems.dropWarningsAt(
    new Set(locationsOf(fullTree).filter((location) => !activeLocations.has(location))),
  );
  const { decoded, drafts } = decodeDrafts(tree, context, problems);
  const networks = rewriteNetworks(drafts, decoded.networks);
  const volumes = { ...rewriteVolumes(drafts, context.stack), ...decoded.volumes };
  for (const draft of drafts) {
    checkBoundVolumes(draft, volumes, client.variables("PWD"));
    rewriteRestart(draft, drafts);
    rewriteNameServers(draft, drafts);
    rewriteContainer(draft, context, client);
    // A service that will be renamed stays reachable under its original name.
    if (dnsSafeKey(context.stack, draft.name) !== draft.name)
      addAlias(draft, draft.name, networksOf(draft));
  }
  checkSingleHostAssumptions(drafts, context);
  const services = new Map(drafts.map((draft) => [draft.name, upServiceOf(draft)]));
  const profiles = new Set([
    ...drafts.flatMap(({ composeOnly }) => composeOnly.profiles ?? []),
    ...[...inactive.values()].flat(),
  ]);
  const inactiveBuilds = new Map(
    [...inactive.keys()].flatMap((key) => {
      const service = child(child(fullTree, "services"), key);
      return child(service, "build") ? [[key, textOf(child(service, "image"))] as const] : [];
    }),
  );
  return {
    project: { ...decoded, networks, volumes },
    up: { services, inactive, inactiveBuilds, profiles },
  };
}

/**
 * The last translation steps. Escaping needs the values from env files, and renaming must come after validation so that
 * messages show the original names.
 */
export function finishUpModel(model: StackModel, context: UpContext): StackModel {
  const services = model.services.map((service) => {
    const { name, fields } = service;
    if (fields.environment === undefined) return service;
    const environment = withLiteralBraces(fields.environment, deployedSpecOf(context, name));
    return { ...service, fields: { ...fields, environment } };
  });
  return withSanitizedNames(context.stack, { ...model, services });
}

// Each draft shares its `fields` object with the decoded project, so changing a draft updates the project.
function decodeDrafts(tree: MapTree, context: UpContext, problems: Problems) {
  const declared = child(tree, "services");
  const buildsImages = true;
  if (declared?.kind !== "map")
    return { decoded: decodeProject(tree, problems, buildsImages), drafts: [] };
  const entries = new Map(declared.entries);
  const composeParts = new Map<string, { composeOnly: UpFields; tree: MapTree }>();
  for (const [name, { value, keyLocation }] of declared.entries) {
    if (value.kind !== "map") continue;
    const { common, composeOnly } = splitService(value);
    entries.set(name, { keyLocation, value: common });
    composeParts.set(name, {
      composeOnly: decodeUp(composeOnly, name, context, problems),
      tree: { ...value, location: keyLocation },
    });
  }
  const services = { ...declared, entries };
  const decoded = decodeProject(withChild(tree, "services", services), problems, buildsImages);
  const drafts = decoded.services.map((service) => {
    const { composeOnly = {}, tree = service.tree } = composeParts.get(service.name) ?? {};
    return new ServiceDraft({ ...service, tree }, composeOnly, context, problems);
  });
  return { decoded, drafts };
}

// A service with stack semantics must still deploy with an invalid value under a key that `stack deploy` ignores, so
// such errors become warnings.
function decodeUp(tree: MapTree, name: string, context: UpContext, problems: Problems): UpFields {
  const fields: UpFields = {};
  for (const [key, entry] of tree.entries) {
    const row = serviceKeys.fields[key];
    const isIgnoredByStackDeploy = row && isRow(row) && row.treatment === "warned";
    const isLenient = keepsStackSemantics(context, name) && isIgnoredByStackDeploy;
    const captured = isLenient ? new Problems(problems.isComposeMode) : undefined;
    const singleKey = { ...tree, entries: new Map([[key, entry]]) };
    Object.assign(fields, upService(singleKey, `services.${name}`, captured ?? problems));
    for (const { location, message } of captured?.errors ?? []) problems.warn(location, message);
  }
  return fields;
}

function upServiceOf(draft: ServiceDraft): UpService {
  const { fields, composeOnly, service, skippedKeys } = draft;
  const { pull_policy: policy } = composeOnly;
  const pullSettings = policy === undefined ? {} : readPullPolicy(policy);
  if (pullSettings === undefined) {
    draft.refuse(
      "pull_policy",
      `it must be always, missing, never, build or a period, not "${policy}"`,
    );
  }
  const restartsWith = Object.keys(fields.depends_on ?? {}).filter((name) => {
    const restart = child(child(child(service.tree, "depends_on"), name), "restart");
    return restart?.kind === "scalar" && restart.text === "true";
  });
  return {
    keepsStackSemantics: draft.keepsStackSemantics,
    skippedKeys: [...skippedKeys],
    restartsWith,
    ...pullSettings,
  };
}

// Compose does not look for the content of a secret or config that no service uses.
function withoutUnreadable(tree: MapTree, { exists, variables }: ClientInputs): MapTree {
  const services = child(tree, "services");
  let result = tree;
  for (const section of ["secrets", "configs"]) {
    const objects = child(tree, section);
    if (objects?.kind !== "map") continue;
    const used = referencedObjects(
      services?.kind === "map" ? services : map({}, tree.location),
      section,
    );
    const unreadable = [...objects.entries].flatMap(([key, { value }]) => {
      const [file, variable] = ["file", "environment"].map((field) => textOf(child(value, field)));
      const isMissing = () =>
        file ? !exists(file) : variable && variables(variable) === undefined;
      return !used.has(key) && isMissing() ? key : [];
    });
    result = withChild(result, section, withoutKeys(objects, unreadable));
  }
  return result;
}

function locationsOf(tree: Tree): SourceLocation[] {
  return [tree.location, ...partsOf(tree).flatMap(locationsOf)];
}
