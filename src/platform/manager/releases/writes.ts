import type { NetworkSpec } from "../../../gen/skep/NetworkSpec.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { FileTable } from "../../../manager/common/file-references.ts";
import type { Transaction } from "../../../store/store-view.ts";

/** The changes that users can make one by one. Each throws before it writes, and those of services return warnings. */
export interface Writes {
  createNetwork(tx: Transaction, id: string, spec: NetworkSpec): void;
  createService(tx: Transaction, id: string, spec: ServiceSpec, nowMs: number): string[];
  updateService(tx: Transaction, service: Service, spec: ServiceSpec, nowMs: number): string[];
  /** Like `service rollback`, to any spec that the service has had. */
  returnService(tx: Transaction, service: Service, spec: ServiceSpec, nowMs: number): string[];
  removeService(tx: Transaction, service: Service): void;
  /** Gives a version of a secret or config to the chosen users of its name. */
  rollOutFile(
    tx: Transaction,
    table: FileTable,
    id: string,
    isChosen: (service: Service) => boolean,
    nowMs: number,
  ): { readonly kept: readonly Service[] };
}
