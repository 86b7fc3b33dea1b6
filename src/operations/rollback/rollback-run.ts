import type {
  ReleaseCreatedJson,
  ReleaseJson,
  ReleaseRequestJson,
} from "../../api/wire/release.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import type { ReleaseFlags } from "../../cli/deploy/release-flags.ts";
import type { ProjectFlags } from "../../cli/project/open-project.ts";
import type { Session } from "../../cli/session.ts";
import { onlyAccepting } from "../guard/guarded-writes.ts";
import { createRelease } from "../stacks/release-calls.ts";

export interface RollbackFlags extends ReleaseFlags, ProjectFlags {
  readonly to?: string;
  readonly cancel?: string;
  readonly restoreValues?: boolean;
  readonly keepVariables?: boolean;
  readonly keepChanges?: boolean;
  readonly allowDowngrade?: boolean;
}

/** The context shared by all steps of planning a rollback. */
export interface RollbackRun {
  readonly session: Session;
  readonly stack: string;
  /** Newest first, without their specs. */
  readonly releases: readonly ReleaseJson[];
  /** The stack's stored variables, if they could be read. */
  readonly values: StackValuesJson | undefined;
  readonly flags: RollbackFlags;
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
