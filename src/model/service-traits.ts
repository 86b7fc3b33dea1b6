import { answersIn } from "../api/syntax/findings.ts";
import type { Service } from "../gen/skep/Service.ts";
import { hasStorageMounts } from "./handover/storages.ts";
import { isRouted } from "./routes/service-routes.ts";

/**
 * What the store finds services by. Each write of a service is compared with the others that have such a trait, and
 * a deploy that scanned all services for each of its writes would take quadratic time.
 */
const tests = {
  routes: ({ spec }) => isRouted(spec),
  ports: ({ spec }) => Boolean(spec?.endpoint?.ports.length),
  storage: ({ spec }) => hasStorageMounts(spec?.task),
  answers: ({ spec }) => answersIn(spec?.annotations?.labels).length > 0,
  "held-back": ({ handover }) => Boolean(handover?.heldBackBy),
} satisfies Record<string, (service: Service) => boolean>;

export type ServiceTrait = keyof typeof tests;

export function traitsOf(service: Service): ServiceTrait[] {
  return (Object.keys(tests) as ServiceTrait[]).filter((trait) => tests[trait](service));
}
