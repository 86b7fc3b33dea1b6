import type { ReceiveOrder } from "../../../../gen/skep/ReceiveOrder.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";

/** An incoming copy that is to be filled. */
export interface Filling {
  readonly order: VolumeOrder;
  readonly receive: ReceiveOrder;
  /** Becomes the volume's data. */
  readonly folder: string;
  /** Lies beside `folder`, and is removed when the copy is complete or discarded. */
  readonly workFolder: string;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
  readonly signal: AbortSignal;
}
