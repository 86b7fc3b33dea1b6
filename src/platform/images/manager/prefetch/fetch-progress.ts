import type { Clock } from "../../../../base/clock.ts";
import type { FetchReport } from "../../../../gen/skep/FetchReport.ts";
import type { ImageFetch } from "../../../../gen/skep/ImageFetch.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { StepProgress } from "../../../../gen/skep/StepProgress.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ClusterImageInventory, inventoryNameOf } from "../image-inventory.ts";
import { servicesToPullFor } from "../needed-images.ts";

/** A node repeats its report each second, so an older one is from a node that has been cut off. */
const ttlMs = 5_000;
/** A report is cut to these limits. */
const imagesMax = 32;
const noteLengthMax = 60;

/** The downloads of images that nodes have reported. They change too often for the store. */
export class FetchProgress {
  readonly #clock: Clock;
  readonly #inventory = new ClusterImageInventory();
  readonly #byNode = new Map<string, { readonly atMs: number; readonly report: FetchReport }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  report(nodeId: string, { images }: FetchReport): void {
    const bounded = images
      .slice(0, imagesMax)
      .map(({ reference, note }) => ({ reference, note: note.slice(0, noteLengthMax) }));
    if (bounded.length === 0) this.#byNode.delete(nodeId);
    else this.#byNode.set(nodeId, { atMs: this.#clock.monotonic(), report: { images: bounded } });
  }

  /** Adds each download to the first step that still needs its image. */
  addToSteps(
    view: StoreView,
    { steps, failure, isTransient }: Release,
    progress: StepProgress[],
  ): StepProgress[] {
    const unshown = Map.groupBy(this.#current(view), ({ reference }) => reference);
    if (unshown.size === 0 || failure !== null) return progress;
    const images = new Map(steps.map(({ name, image }) => [name, image]));
    return progress.map((step) => {
      // A step of a transient release is done as soon as its service is written.
      const hasImage = step.isUp === true || (step.state === "done" && !isTransient);
      const image = hasImage ? "" : (images.get(step.name) ?? "");
      const fetches = unshown
        .get(image)
        ?.map(({ hostname, note }) => ({ service: step.name, hostname, note }));
      unshown.delete(image);
      return fetches ? { ...step, fetches: { fetches } } : step;
    });
  }

  /** The images that the destination of the volume's transfer still lacks, and fetches before it copies. */
  ofTransfer(view: StoreView, volume: Volume): ImageFetch[] {
    const node = view.get("node", volume.transfer?.toNodeId ?? "");
    if (node === undefined) return [];
    const notes = this.#current(view).filter(({ nodeId }) => nodeId === node.id);
    return servicesToPullFor(view, volume).flatMap((service) => {
      const image = service.spec?.task?.container?.image ?? "";
      if (this.#inventory.find([node], inventoryNameOf(image)).length > 0) return [];
      const note = notes.find(({ reference }) => reference === image)?.note ?? "";
      return { service: nameOf(service), hostname: hostnameOf(node), note };
    });
  }

  #current(view: StoreView) {
    for (const [nodeId, { atMs }] of this.#byNode)
      if (this.#clock.monotonic() - atMs > ttlMs) this.#byNode.delete(nodeId);
    return [...this.#byNode].flatMap(([nodeId, { report }]) => {
      const node = view.get("node", nodeId);
      return node ? report.images.map((it) => ({ ...it, nodeId, hostname: hostnameOf(node) })) : [];
    });
  }
}
