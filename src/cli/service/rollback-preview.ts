import type { RevisionJson } from "../../api/wire/revision.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import { withCurrentReplicas } from "../../project/plan/plan-stack.ts";
import { changeLine } from "../../project/plan/print-diff.ts";
import type { Session } from "../session.ts";

/** The fields that a rollback changes, as `stack diff` prints them. `chosen` replaces the default target. */
export async function rollbackChanges(
  client: Session["client"],
  service: ServiceJson,
  chosen?: RevisionJson,
): Promise<string[]> {
  const { Spec, PreviousSpec = Spec } = service;
  const Mode = Spec.Mode.Replicated ? Spec.Mode : chosen?.Spec.Mode;
  const restored = chosen && Mode ? { ...chosen.Spec, Mode } : PreviousSpec;
  const networks = await client.networks.list();
  const networkNameOf = (id: string) => networks.find(({ Id }) => Id === id)?.Name;
  return compareSpecs(Spec, withCurrentReplicas(restored, service), networkNameOf).map(changeLine);
}
