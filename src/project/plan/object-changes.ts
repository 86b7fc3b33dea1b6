import type { ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { compareSpecs, type FieldChange, flatFields } from "./compare-specs.ts";
import { changesService, type StackPlan } from "./plan-stack.ts";

/** A change to one object. "retry" runs a service again; "record" stores its new spec without running it. */
export interface ObjectChange {
  readonly kind: "network" | "secret" | "config" | "service";
  readonly name: string;
  readonly action: "create" | "update" | "remove" | "retry" | "record";
  readonly fields: readonly FieldChange[];
}

type Spec = ServiceSpecJson | undefined;

/** The changes that `stack deploy` would make. */
export function changesOfPlan(plan: StackPlan, prune: boolean): ObjectChange[] {
  // "check" marks an existing secret whose data the client cannot compare. `present` is the deployed object, if any.
  const fileChanges = (kind: "secret" | "config") =>
    plan[`${kind}s`]
      .filter(({ action }) => action !== "keep" && action !== "check")
      .map(({ request, present }) => change(kind, request.Name, present ? "update" : "create"));
  return [
    ...plan.networks.map(({ Name }) => change("network", Name, "create")),
    ...(plan.toEncrypt ?? []).map((name) => change("network", name, "update")),
    ...fileChanges("secret"),
    ...fileChanges("config"),
    ...plan.services
      .filter(changesService)
      .map(({ name, spec, present, changes, runsAgain }) =>
        present
          ? change("service", name, runsAgain || changes.length === 0 ? "retry" : "update", changes)
          : change("service", name, "create", fieldChangesOf(undefined, spec, new Map())),
      ),
    ...(prune ? plan.orphans : []).map(({ Spec }) => change("service", Spec.Name, "remove")),
  ];
}

/** The changes that a planned or in-progress release (one deploy or rollback of a stack) makes. */
export function changesOfRelease(release: ReleaseJson): ObjectChange[] {
  const { Networks, Secrets, Configs, Services } = release;
  const fileChanges = (kind: "secret" | "config", all: typeof Secrets) =>
    all
      .filter(({ Outcome }) => Outcome !== "unchanged")
      .map(({ Name, Outcome }) => change(kind, Name, Outcome === "created" ? "create" : "update"));
  return [
    ...Networks.filter(({ IsNew }) => IsNew).map(({ Name }) => change("network", Name, "create")),
    ...Networks.filter(({ GetsEncrypted }) => GetsEncrypted).map(({ Name }) =>
      change("network", Name, "update"),
    ),
    ...fileChanges("secret", Secrets),
    ...fileChanges("config", Configs),
    ...Services.flatMap(({ Name, Action, PreviousSpec, Spec }) =>
      Action === "keep"
        ? []
        : change(
            "service",
            Name,
            Action,
            fieldChangesOf(PreviousSpec, Spec, networkNamesOf(release)),
          ),
    ),
  ];
}

/** The differences between two releases. */
export function changesBetween(from: ReleaseJson, to: ReleaseJson): ObjectChange[] {
  const networks = new Map([...networkNamesOf(from), ...networkNamesOf(to)]);
  const between = (
    kind: ObjectChange["kind"],
    objectsOf: (release: ReleaseJson) => readonly { Name: string; ID?: string; Spec?: Spec }[],
  ) => {
    const byName = (release: ReleaseJson) =>
      new Map(objectsOf(release).map((object) => [object.Name, object]));
    const [oldObjects, newObjects] = [byName(from), byName(to)];
    return [...new Set([...newObjects.keys(), ...oldObjects.keys()])].flatMap((name) => {
      const [before, after] = [oldObjects.get(name), newObjects.get(name)];
      if (after === undefined) return change(kind, name, "remove");
      const fields = fieldChangesOf(before?.Spec, after.Spec, networks);
      if (before === undefined) return change(kind, name, "create", fields);
      return fields.length > 0 || before.ID !== after.ID
        ? change(kind, name, "update", fields)
        : [];
    });
  };
  return [
    ...between("network", ({ Networks }) => Networks.map(({ Name }) => ({ Name }))),
    ...between("secret", ({ Secrets }) => Secrets),
    ...between("config", ({ Configs }) => Configs),
    ...between("service", ({ Services }) =>
      Services.flatMap(({ Name, Spec }) => (Spec ? { Name, Spec } : [])),
    ),
  ];
}

/** The names of the networks that a release's specs refer to, by id. */
export function networkNamesOf({ Networks, NetworkNames = {} }: ReleaseJson): Map<string, string> {
  const own = Networks.map(({ ID, Name }) => [ID, Name] as const);
  return new Map([...Object.entries(NetworkNames), ...own]);
}

function change(
  kind: ObjectChange["kind"],
  name: string,
  action: ObjectChange["action"],
  fields: readonly FieldChange[] = [],
): ObjectChange {
  return { kind, name, action, fields };
}

function fieldChangesOf(
  old: Spec,
  spec: Spec,
  networks: ReadonlyMap<string, string>,
): FieldChange[] {
  const networkNameOf = (id: string) => networks.get(id);
  if (spec === undefined) return [];
  if (old !== undefined) return compareSpecs(old, spec, networkNameOf);
  return [...flatFields(spec, networkNameOf)].map(([field, after]) => ({
    field,
    before: undefined,
    after,
  }));
}
