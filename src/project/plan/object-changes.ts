import type { ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { compareSpecs, type FieldChange, flatFields } from "./compare-specs.ts";
import { type StackPlan, startsAnew } from "./plan-stack.ts";

/** What happens to one object. "retry" runs a service again, and "record" changes one without running it. */
export interface ObjectChange {
  readonly kind: "network" | "secret" | "config" | "service";
  readonly name: string;
  readonly action: "create" | "update" | "remove" | "retry" | "record";
  readonly fields: readonly FieldChange[];
}

type Spec = ServiceSpecJson | undefined;

/** Pure: what `stack deploy` would do. */
export function changesOfPlan(plan: StackPlan, prune: boolean): ObjectChange[] {
  const files = (kind: "secret" | "config") =>
    plan[`${kind}s`]
      .filter(({ action }) => action !== "keep" && action !== "check")
      .map(({ request, present }) => change(kind, request.Name, present ? "update" : "create"));
  return [
    ...plan.networks.map(({ Name }) => change("network", Name, "create")),
    ...(plan.toEncrypt ?? []).map((name) => change("network", name, "update")),
    ...files("secret"),
    ...files("config"),
    ...plan.services
      .filter(startsAnew)
      .map(({ name, spec, present, changes, runsAgain }) =>
        present
          ? change("service", name, runsAgain ? "retry" : "update", changes)
          : change("service", name, "create", fieldsOf(undefined, spec, [])),
      ),
    ...(prune ? plan.orphans : []).map(({ Spec }) => change("service", Spec.Name, "remove")),
  ];
}

/** Pure: what a release that has not ended does. */
export function changesOfRelease(release: ReleaseJson): ObjectChange[] {
  const { Networks, Secrets, Configs, Services } = release;
  const files = (kind: "secret" | "config", all: typeof Secrets) =>
    all
      .filter(({ Outcome }) => Outcome !== "unchanged")
      .map(({ Name, Outcome }) => change(kind, Name, Outcome === "created" ? "create" : "update"));
  return [
    ...Networks.filter(({ IsNew }) => IsNew).map(({ Name }) => change("network", Name, "create")),
    ...Networks.filter(({ GetsEncrypted }) => GetsEncrypted).map(({ Name }) =>
      change("network", Name, "update"),
    ),
    ...files("secret", Secrets),
    ...files("config", Configs),
    ...Services.flatMap(({ Name, Action, PreviousSpec, Spec }) =>
      Action === "keep"
        ? []
        : change("service", Name, Action, fieldsOf(PreviousSpec, Spec, Networks)),
    ),
  ];
}

/** Pure: what differs between the contents of two releases. */
export function changesBetween(from: ReleaseJson, to: ReleaseJson): ObjectChange[] {
  const networks = [...from.Networks, ...to.Networks];
  const between = (
    kind: ObjectChange["kind"],
    objectsOf: (release: ReleaseJson) => readonly { Name: string; ID?: string; Spec?: Spec }[],
  ) => {
    const byName = (release: ReleaseJson) =>
      new Map(objectsOf(release).map((one) => [one.Name, one]));
    const [olds, news] = [byName(from), byName(to)];
    return [...new Set([...news.keys(), ...olds.keys()])].flatMap((name) => {
      const [before, after] = [olds.get(name), news.get(name)];
      if (after === undefined) return change(kind, name, "remove");
      const fields = fieldsOf(before?.Spec, after.Spec, networks);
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

function change(
  kind: ObjectChange["kind"],
  name: string,
  action: ObjectChange["action"],
  fields: readonly FieldChange[] = [],
): ObjectChange {
  return { kind, name, action, fields };
}

function fieldsOf(old: Spec, spec: Spec, networks: ReleaseJson["Networks"]): FieldChange[] {
  const nameOf = (id: string) => networks.find(({ ID }) => ID === id)?.Name;
  if (spec === undefined) return [];
  if (old !== undefined) return compareSpecs(old, spec, nameOf);
  return [...flatFields(spec, nameOf)].map(([field, after]) => ({
    field,
    before: undefined,
    after,
  }));
}
