import { flattenSpec } from "../../api/specs/flatten-spec.ts";
import { clientHeader } from "../../api/wire/release.ts";
import type { HandEdit } from "../../gen/skep/HandEdit.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { FieldChange } from "../../platform/problems/model/entry.ts";
import { fieldChanges } from "../history/journal/field-changes.ts";
import type { RestContext, RestRequest } from "../http/request.ts";
import { userOf } from "../translate/cluster/release.ts";
import { withDefaults } from "../translate/services/service-defaults.ts";
import { serviceSpecJson } from "../translate/services/service-spec.ts";

/** Limits on the number and length of recorded field names. */
const fieldsMax = 50;
const textLengthMax = 200;

/** The author and fields of a change that was made outside a deploy, for the stack's release history. */
export function describeManualEdit(
  { headers }: RestRequest,
  { identity }: RestContext,
  fields: readonly string[],
): HandEdit {
  return {
    user: userOf(identity, (headers[clientHeader] ?? "").slice(0, textLengthMax)),
    fields: fields.slice(0, fieldsMax).map((field) => field.slice(0, textLengthMax)),
  };
}

/**
 * The fields that an update changes. Both specs are normalized, as clients may fill in defaults or refer to networks by
 * name.
 */
export async function changedFields(
  { backend }: RestContext,
  before: ServiceSpec | null,
  after: ServiceSpec | null,
): Promise<FieldChange[]> {
  if (!before || !after) return [];
  const attached = new Set(before.task?.networks.map(({ target }) => target));
  const hasUnresolvedTarget = after.task?.networks.some(({ target }) => !attached.has(target));
  // Resolve names through the list, because a user with only deploy rights may not get a single network.
  const networks = hasUnresolvedTarget ? (await backend.cluster.listNetworks({})).networks : [];
  const idByName = new Map(networks.map(({ id, spec }) => [spec?.annotations?.name, id]));
  const flat = (spec: ServiceSpec) =>
    flattenSpec(
      serviceSpecJson(withDefaults(spec, before)),
      (name) => idByName.get(name),
      (_, value) => String(value),
    );
  return fieldChanges(flat(before), flat(after));
}
