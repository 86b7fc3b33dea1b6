import type { NetworkSpec } from "../../../../gen/skep/NetworkSpec.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import type { RunQuestion } from "../../../../manager/orchestrator/runs/run-facts.ts";
import type { Transaction } from "../../../../store/store-view.ts";

/**
 * The store writes that a release performs, equivalent to individual API requests. Each validates before writing.
 * Service writes return warnings.
 */
export interface Writes {
  createNetwork(tx: Transaction, id: string, spec: NetworkSpec): void;
  createService(
    tx: Transaction,
    id: string,
    spec: ServiceSpec,
    nowMs: number,
    question?: RunQuestion,
  ): string[];
  updateService(tx: Transaction, service: Service, spec: ServiceSpec, nowMs: number): string[];
  /** Like `service rollback`, to any spec that the service has had. */
  rollBackService(tx: Transaction, service: Service, spec: ServiceSpec, nowMs: number): string[];
  removeService(tx: Transaction, service: Service, nowMs: number): void;
  /** Switches the chosen services to this version of a secret or config. */
  rollOutFile(
    tx: Transaction,
    table: FileTable,
    id: string,
    isChosen: (service: Service) => boolean,
    nowMs: number,
  ): { readonly skipped: readonly Service[] };
}
