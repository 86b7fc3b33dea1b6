import type {
  ReleaseCreatedJson,
  ReleaseJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { onlyAccepting } from "../guard/guarded-writes.ts";
import type { ReleaseOptions } from "../releases/submit.ts";
import type { OperationSession } from "../session.ts";
import { createRelease } from "../stacks/release-calls.ts";

export interface RollbackOptions extends ReleaseOptions {
  /** Defaults to the last successful release before the current one that differs from it. */
  readonly to?: number | undefined;
  /** Only undo this release, and only if it is still being deployed. */
  readonly cancel?: number | undefined;
  readonly restoreValues?: boolean;
  readonly keepVariables?: boolean;
  readonly keepChanges?: boolean;
  readonly allowDowngrade?: boolean;
}

/** The context shared by all steps of planning a rollback. */
export interface RollbackRun {
  readonly session: OperationSession;
  readonly stack: string;
  /** Newest first, without their specs. */
  readonly releases: readonly ReleaseJson[];
  /** The stack's stored variables, if they could be read. */
  readonly values: StackValuesJson | undefined;
  readonly flags: RollbackOptions;
}

export interface RollbackPlan {
  /** 0 leaves the choice of the release to the leader. */
  readonly to: number;
  readonly request: Partial<ReleaseRequestJson>;
  readonly dryRun: ReleaseCreatedJson;
}

export async function dryRunRollback(
  { session, stack, flags }: RollbackRun,
  to: number,
  request: RollbackPlan["request"],
): Promise<RollbackPlan> {
  return {
    to,
    request,
    dryRun: await createRelease(session, stack, request, {
      isDryRun: true,
      to,
      ...onlyAccepting(flags),
    }),
  };
}

/**
 * Replaces network IDs with names, so that a spec can be resubmitted. A dry run invents IDs for networks that no longer
 * exist.
 */
export function withNetworkNames(
  planned: ServiceSpecJson,
  { Networks }: ReleaseJson,
): ServiceSpecJson {
  const spec = structuredClone(planned);
  for (const network of spec.TaskTemplate.Networks ?? [])
    network.Target = Networks.find(({ ID }) => ID === network.Target)?.Name ?? network.Target ?? "";
  return spec;
}
