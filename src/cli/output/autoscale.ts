import type { ServiceJson } from "../../api/wire/service.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";

/** The lines below the table of `service ps`, which say why an autoscaled service has its replicas. */
export function autoscaleLines({ Spec, Autoscale }: ServiceJson, nowMs: number): string[] {
  if (Autoscale === undefined) return [];
  const changes = Autoscale.Changes.map(
    ({ At, From, To, Reason }) =>
      `  ${From} -> ${To}, ${formatAge(nowMs - parseTime(At)).toLowerCase()}: ${Reason}`,
  );
  return [
    "",
    `Autoscaling of ${Spec.Name} (${Autoscale.Policy}):`,
    `  ${Spec.Mode.Replicated?.Replicas ?? 0} now: ${Autoscale.Reason}`,
    ...changes,
  ].map(escapeControl);
}
