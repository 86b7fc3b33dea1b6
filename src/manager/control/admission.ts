import type { ContentChange } from "../../gen/skep/ContentChange.ts";
import type { ContentOutcome } from "../../gen/skep/ContentOutcome.ts";
import type { CreateServiceRequest } from "../../gen/skep/CreateServiceRequest.ts";
import type { GuardFinding } from "../../gen/skep/GuardFinding.ts";
import type { HandEdit } from "../../gen/skep/HandEdit.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequest } from "../../gen/skep/UpdateServiceRequest.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import type { FileObject, FileSpec, FileTable } from "../common/file-references.ts";
export type WrittenService = Pick<Service, "id" | "spec" | "isReleased" | "kept" | "handover">;

/**
 * Takes part in the writes of services, secrets and configs. Each method refuses the write
 * by throwing. `stored` is undefined for a new object.
 */
export interface Admission {
  /** The first five methods are not called for releases. `wanted` is null for a rollback. Returns warnings. */
  beforeRequest?(tx: Transaction, wanted: ServiceSpec | null, stored?: Service): string[];
  afterCreate?(tx: Transaction, id: string, request: CreateServiceRequest): void;
  afterUpdate?(
    tx: Transaction,
    stored: Service,
    request: UpdateServiceRequest,
    nowMs: number,
  ): void;
  beforeRemove?(tx: Transaction, stored: Service, byHand: HandEdit | null, nowMs: number): void;
  afterRemove?(tx: Transaction, stored: Service): void;

  /** The next four are called for releases too. This one may change the spec, except in a rollback. */
  adjust?(view: StoreView, spec: ServiceSpec, stored?: Service): AdjustedSpec;
  check?(view: StoreView, id: string, spec: ServiceSpec, before: Before): void;
  /** Returns what to store beside the spec, and warnings. */
  record?(tx: Transaction, service: WrittenService, before: Before): Recorded;
  recordRemoval?(tx: Transaction, stored: Service): void;

  checkSecret?(spec: FileSpec, stored: FileSpec | undefined, nowMs: number): void;
  checkFileRemoval?(view: StoreView, table: FileTable, name: string, nowMs: number): void;
  /** Gives a secret or config other data. Without this method, only labels can change, as in Swarm. */
  changeContent?(tx: Transaction, update: FileUpdate, change: ContentChange): ChangedFile;

  /** Called before a write that may do harm. Its result is called after the write, and says what was lost. */
  beginComparison?(tx: StoreView, nowMs: number): () => GuardFinding[];
}

export interface Before {
  readonly stored?: Service;
  readonly isRollback?: boolean;
}

export interface AdjustedSpec {
  readonly spec: ServiceSpec;
  readonly warnings: string[];
}

export type Recorded = Partial<Service> & { readonly warnings?: string[] };

export interface FileUpdate {
  readonly table: FileTable;
  readonly stored: FileObject;
  readonly wanted: FileSpec;
  readonly byHand: HandEdit | null | undefined;
  readonly nowMs: number;
  newId(): string;
}

export interface ChangedFile {
  /** That of the current version. */
  readonly id: string;
  readonly content?: ContentOutcome;
}

export interface WriteContext {
  readonly admissions: readonly Admission[];
  readonly nowMs: number;
}
