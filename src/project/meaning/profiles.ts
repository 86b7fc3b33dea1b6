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
import { presentSpec, type UpContext } from "./draft.ts";

export interface ActiveTree {
  readonly tree: MapTree;
  /** The profiles of each service that was left out. */
  readonly inactive: ReadonlyMap<string, readonly string[]>;
}

/** Pure: the file without its inactive services, whose mistakes and missing files therefore do not count. */
export function withoutInactive(tree: MapTree, context: UpContext, problems: Problems): ActiveTree {
  const all = child(tree, "services");
  if (all?.kind !== "map") return { tree, inactive: new Map() };
  const inactive = inactiveOf(all, context);
  let services = withoutKeys(all, inactive.keys());
  if (services.entries.size === 0 && inactive.size > 0) {
    const known = [...new Set([...inactive.values()].flat())].join(", ");
    problems.error(
      all.location,
      `every service has a profile; choose among ${known} with --profile`,
    );
  }
  for (const [name, { value }] of services.entries) {
    for (const other of neededBy(value)) {
      const [profile] = inactive.get(other) ?? [];
      if (profile === undefined || presentSpec(context, other) !== undefined) continue;
      problems.error(
        value.location,
        `services.${name} needs ${other}, whose profile is not active; add --profile ${profile}`,
      );
    }
    const awaited = child(value, "depends_on");
    if (value.kind !== "map" || awaited?.kind !== "map") continue;
    services = withChild(
      services,
      name,
      withChild(value, "depends_on", withoutKeys(awaited, inactive.keys())),
    );
  }
  let active = withChild(tree, "services", services);
  for (const section of ["secrets", "configs", "volumes"]) {
    const objects = child(tree, section);
    if (objects?.kind !== "map") continue;
    const used = sourcesOf(services, section);
    const idle = [...sourcesOf(all, section)].filter((name) => !used.has(name));
    active = withChild(active, section, withoutKeys(objects, idle));
  }
  return { tree: active, inactive };
}

/** Pure: the secrets, configs or volumes that these services, their builds and their routes use. */
export function sourcesOf(services: MapTree, section: string): Set<string> {
  const items = partsOf(services)
    .flatMap((value) => [value, child(value, "build")])
    .flatMap((holder) => itemsOf(child(holder, section)));
  const kind = (["secret", "config"] as const).find((one) => section === `${one}s`);
  const ofRoutes = partsOf(services)
    .flatMap((value) => ["routes", "x-routes"].flatMap((key) => itemsOf(child(value, key))))
    .flatMap((item) => (kind ? filesInRoute(textOf(item) ?? "", kind) : []));
  return new Set([...items.flatMap((item) => textOf(child(item, "source")) ?? []), ...ofRoutes]);
}

function inactiveOf(services: MapTree, context: UpContext) {
  const { profiles, named, oldManagers } = context;
  const wanted = new Set(named);
  for (const name of wanted) for (const other of neededBy(child(services, name))) wanted.add(other);
  const inactive = new Map<string, readonly string[]>();
  for (const [name, { value }] of services.entries) {
    if (oldManagers.length > 0 && presentSpec(context, name) !== undefined) continue;
    const written = child(value, "profiles");
    if (written === undefined || isNull(written)) continue;
    // A service with a wrong value stays, and so is reported when it is decoded.
    const own = profileNames(written, "", new Problems()) ?? [];
    // Without a choice, Compose has the profile "".
    const isChosen = (profiles.length === 0 ? [""] : profiles).some(
      (one) => one === "*" || own.includes(one),
    );
    if (own.length > 0 && !isChosen && !wanted.has(name)) inactive.set(name, own);
  }
  return inactive;
}

function neededBy(service: Tree | undefined): string[] {
  const awaited = child(service, "depends_on");
  const required = [...(awaited?.kind === "map" ? awaited.entries : [])].filter(([, { value }]) => {
    const isRequired = child(value, "required");
    return isRequired === undefined || flag(isRequired, "", new Problems()) !== false;
  });
  const linked = ["links", "volumes_from"].flatMap((key) => itemsOf(child(service, key)));
  return [
    ...required.map(([name]) => name),
    ...linked.flatMap((item) => textOf(item)?.split(":", 1) ?? []),
  ];
}
