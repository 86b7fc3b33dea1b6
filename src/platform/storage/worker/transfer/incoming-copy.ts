import type { ReceiveOrder } from "../../../../gen/skep/ReceiveOrder.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";

/** The destination of a volume move or restore. */
export interface IncomingCopy {
  readonly command: VolumeOrder;
  readonly receive: ReceiveOrder;
  /** Becomes the volume's data. */
  readonly folder: string;
  /** A sibling of `folder`, removed when the copy is completed or discarded. */
  readonly workFolder: string;
  readonly onProgress: (doneBytes: number, totalBytes: number) => void;
  readonly signal: AbortSignal;
}
