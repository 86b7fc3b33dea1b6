import { type AutoscalePolicy, autoscaleLabel } from "../../../../api/syntax/autoscale/policy.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import {
  autoscalePolicyOf,
  basisOf,
  prometheusUrlOf,
  withAutoscaledReplicas,
} from "../../../../model/autoscale.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { noPrometheus } from "./query-poller.ts";

/**
 * Adjusts the spec of a created or updated service, because the autoscaler owns the replica count of an autoscaled
 * service. Throws FAILED_PRECONDITION on an attempt to scale it manually.
 */
export function admitSpec(
  view: Pick<StoreView, "cluster">,
  requestedSpec: ServiceSpec,
  existing?: Service,
): { readonly spec: ServiceSpec; readonly warnings: string[] } {
  const policy = autoscalePolicyOf(requestedSpec);
  if (policy === undefined) return { spec: requestedSpec, warnings: [] };
  const requested = desiredReplicas({ spec: requestedSpec });
  const current = existing === undefined ? requested : desiredReplicas(existing);
  const spec = withAutoscaledReplicas(requestedSpec, current);
  const warnings = [...unreachableTargets(policy, spec)];
  if (policy.query && prometheusUrlOf(view.cluster()?.spec) === undefined)
    warnings.push(noPrometheus);
  const effective = desiredReplicas({ spec });
  if (requested === current || requested === effective) return { spec, warnings };

  const message = `service ${spec.annotations?.name} is autoscaled, so its replicas stay at ${effective} instead of ${requested}; change min and max, or turn autoscaling off with --label-rm ${autoscaleLabel}`;
  // `docker stack deploy` with an unchanged file sends the same request as `docker service scale`, and must not fail.
  const isInStack = spec.annotations?.labels[stackLabel] !== undefined;
  const isManualScaling = !isInStack && sameServiceSpec(spec, existing?.spec);
  if (isManualScaling) {
    throw failedPrecondition(message);
  }
  return { spec, warnings: [...warnings, message] };
}

/** Warns about each target that a task's resource limit makes impossible to exceed. */
function* unreachableTargets(policy: AutoscalePolicy, spec: ServiceSpec): Generator<string> {
  const { cpuPercent = 0, memory = { bytes: 0 }, tolerance } = policy;
  const percentOfBasis = (resource: "nanoCpus" | "memoryBytes", percent: number): number =>
    ((basisOf(spec, resource)?.amount ?? 0) * percent) / 100;
  const limits = spec.task?.resources?.limits;
  const memoryBytes =
    "bytes" in memory ? memory.bytes : percentOfBasis("memoryBytes", memory.percent);
  for (const { name, target, limit } of [
    { name: "cpu", target: percentOfBasis("nanoCpus", cpuPercent), limit: limits?.nanoCpus },
    { name: "memory", target: memoryBytes, limit: limits?.memoryBytes },
  ]) {
    if (!limit || target * (1 + tolerance) < limit) continue;
    yield `${name} will never scale the service up, because the limit keeps tasks from exceeding the target and its tolerance; lower the target`;
  }
}
