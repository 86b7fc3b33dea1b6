import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { Session } from "../../cli/session.ts";
import { compareSpecs } from "../../project/plan/compare-specs.ts";
import { withCurrentReplicas } from "../../project/plan/plan-stack.ts";
import { changeLines } from "../../project/plan/print-diff.ts";

/** The fields that a rollback changes, as `stack diff` prints them. `chosen` replaces the default target. */
export async function rollbackChanges(
  client: Session["client"],
  service: ServiceJson,
  chosen?: ServiceSpecJson,
): Promise<string[]> {
  const { Spec, PreviousSpec = Spec } = service;
  const Mode = Spec.Mode.Replicated ? Spec.Mode : chosen?.Mode;
  const restored = chosen && Mode ? { ...chosen, Mode } : PreviousSpec;
  const networks = await client.networks.list();
  const networkNameOf = (id: string) => networks.find(({ Id }) => Id === id)?.Name;
  return changeLines(compareSpecs(Spec, withCurrentReplicas(restored, service), networkNameOf), "");
}
