import type { Node } from "../../../gen/skep/Node.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { exposureOf, unboundPortsOf } from "../../../model/networks/database-ports.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { Finding } from "./finding.ts";

/** Reports the databases that a change newly publishes on a public address without naming an address. */
export function portFindings(
  before: readonly ServiceSpec[],
  after: readonly ServiceSpec[],
  nodes: () => Iterable<Node>,
): Finding[] {
  const specsBefore = new Map(before.map((spec) => [specName(spec), spec]));
  return after.flatMap((spec): Finding | [] => {
    const stored = specsBefore.get(specName(spec)) ?? null;
    const known = unboundPortsOf(stored);
    const added = unboundPortsOf(spec).filter(
      ({ targetPort, protocol }) =>
        !known.some((port) => port.targetPort === targetPort && port.protocol === protocol),
    );
    if (added.length === 0) return [];
    const exposure = exposureOf(spec, added, nodes());
    if (exposure === undefined) return [];
    return { kind: "port", stack: stackOfSpec(spec), service: specName(spec), ...exposure };
  });
}
