import { autoscaleIn } from "../../api/syntax/autoscale/policy.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { invalid } from "../../project/values/values.ts";

/** What `--replicas` must be for a global service. */
export const onlyReplicated =
  "omitted, because only replicated and replicated-job services have a number of replicas";

/** Sets the number of replicas. Throws for a global or autoscaled service. */
export function setReplicas(spec: ServiceSpecJson, replicas: number): void {
  if (autoscaleIn(spec.Labels) !== undefined) {
    throw failedPrecondition(
      `service ${spec.Name} is autoscaled; change min and max with service update --autoscale, or use --autoscale off --replicas ${replicas}`,
    );
  }
  const { Replicated, ReplicatedJob } = spec.Mode;
  if (Replicated !== undefined) Replicated.Replicas = replicas;
  else if (ReplicatedJob !== undefined) ReplicatedJob.TotalCompletions = replicas;
  else throw invalid("--replicas", String(replicas), onlyReplicated);
}
