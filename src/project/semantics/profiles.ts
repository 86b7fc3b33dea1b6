import { filesInRoute } from "../../api/syntax/routes/route-files.ts";
import { flag } from "../fields/decode.ts";
import {
  child,
  isNull,
  itemsOf,
  type MapTree,
  partsOf,
  type Tree,
  textOf,
  withChild,
  withoutKeys,
} from "../load/tree.ts";
import { Problems } from "../problems.ts";
import { profileNames } from "./decode-up.ts";
import { deployedSpecOf, type UpContext } from "./draft.ts";

export interface ActiveTree {
  readonly tree: MapTree;
  /** The profiles of each service that was left out. */
  readonly inactive: ReadonlyMap<string, readonly string[]>;
}

/** Removes the services of inactive profiles, so that their errors and missing files are not reported. */
export function withoutInactive(tree: MapTree, context: UpContext, problems: Problems): ActiveTree {
  const allServices = child(tree, "services");
  if (allServices?.kind !== "map") return { tree, inactive: new Map() };
  const inactive = inactiveOf(allServices, context);
  let services = withoutKeys(allServices, inactive.keys());
  if (services.entries.size === 0 && inactive.size > 0) {
    const known = [...new Set([...inactive.values()].flat())].join(", ");
    problems.error(
      allServices.location,
      `every service has a profile; choose among ${known} with --profile`,
    );
  }
  for (const [name, { value }] of services.entries) {
    for (const other of neededBy(value)) {
      const [profile] = inactive.get(other) ?? [];
      if (profile === undefined || deployedSpecOf(context, other) !== undefined) continue;
      problems.error(
        value.location,
        `services.${name} needs ${other}, whose profile is not active; add --profile ${profile}`,
      );
    }
    const dependsOn = child(value, "depends_on");
    if (value.kind !== "map" || dependsOn?.kind !== "map" || inactive.size === 0) continue;
    services = withChild(
      services,
      name,
      withChild(value, "depends_on", withoutKeys(dependsOn, inactive.keys())),
    );
  }
  let active = withChild(tree, "services", services);
  for (const section of ["secrets", "configs", "volumes"]) {
    const objects = child(tree, section);
    if (objects?.kind !== "map") continue;
    const used = referencedObjects(services, section);
    const unused = [...referencedObjects(allServices, section)].filter((name) => !used.has(name));
    active = withChild(active, section, withoutKeys(objects, unused));
  }
  return { tree: active, inactive };
}

/** The secrets, configs or volumes that these services, their builds and their routes use. */
export function referencedObjects(services: MapTree, section: string): Set<string> {
  const items = partsOf(services)
    .flatMap((value) => [value, child(value, "build")])
    .flatMap((holder) => itemsOf(child(holder, section)));
  const kind = (["secret", "config"] as const).find((noun) => section === `${noun}s`);
  const routeFiles = partsOf(services)
    .flatMap((value) => ["routes", "x-routes"].flatMap((key) => itemsOf(child(value, key))))
    .flatMap((item) => (kind ? filesInRoute(textOf(item) ?? "", kind) : []));
  return new Set([...items.flatMap((item) => textOf(child(item, "source")) ?? []), ...routeFiles]);
}

function inactiveOf(services: MapTree, context: UpContext) {
  const { profiles, named } = context;
  // The services named on the command line are active, with everything that they need directly or indirectly.
  const required = new Set(named);
  for (const name of required)
    for (const other of neededBy(child(services, name))) required.add(other);
  const inactive = new Map<string, readonly string[]>();
  for (const [name, { value }] of services.entries) {
    const profilesTree = child(value, "profiles");
    if (profilesTree === undefined || isNull(profilesTree)) continue;
    // A service with an invalid `profiles` value stays active, so that the decoder reports it later.
    const serviceProfiles = profileNames(profilesTree, "", new Problems()) ?? [];
    // When no profile is selected, Compose activates the profile "".
    const isChosen = (profiles.length === 0 ? [""] : profiles).some(
      (profile) => profile === "*" || serviceProfiles.includes(profile),
    );
    if (serviceProfiles.length > 0 && !isChosen && !required.has(name))
      inactive.set(name, serviceProfiles);
  }
  return inactive;
}

function neededBy(service: Tree | undefined): string[] {
  const dependsOn = child(service, "depends_on");
  const dependencies = dependsOn?.kind === "map" ? [...dependsOn.entries] : [];
  const required = dependencies.filter(([, { value }]) => {
    const setting = child(value, "required");
    // Discard the error for an invalid value, which the service's decoder reports.
    return setting === undefined || flag(setting, "", new Problems()) !== false;
  });
  const linked = ["links", "volumes_from"].flatMap((key) => itemsOf(child(service, key)));
  return [
    ...required.map(([name]) => name),
    ...linked.flatMap((item) => textOf(item)?.split(":", 1) ?? []),
  ];
}
