import type { Task } from "../../../../src/gen/skep/Task.ts";
import { monitorMs } from "./project.ts";
import type { Image, Registry } from "./registry.ts";
import type { Run, Runtime } from "./worker.ts";

export interface Container extends Run {
  readonly service: string;
  readonly image: Image;
  /** The content of its secret, which rises with each rotation. */
  readonly secret: number;
  /** Whether it outlives the monitor period if nobody stops it. */
  readonly works: boolean;
}

/** What the containers of all nodes do. The oracle goes by this, and not by what the leader has recorded. */
export class Programs implements Runtime {
  /** In the order of their starts. */
  readonly containers: Container[] = [];
  /** The image whose assets were copied last. */
  assets: Image | undefined;
  readonly #registry: Registry;
  /** The format of each service's data. */
  readonly #formats = new Map<string, number>();

  constructor(registry: Registry) {
    this.#registry = registry;
  }

  imageOf(spec: Task["spec"] | undefined): Image {
    return this.#registry.find(spec?.container?.image ?? "");
  }

  /** Whether a server with this image would outlive the monitor period on today's data. */
  works(service: string, { version, format }: Image): boolean {
    const failsEarly = ["rejected", "never healthy", "exits", "crashes"].includes(version);
    return !failsEarly && format >= (this.#formats.get(service) ?? 0);
  }

  rejects({ spec }: Task): boolean {
    return this.imageOf(spec).version === "rejected";
  }

  start({ serviceAnnotations, spec }: Task, secret: number): Container {
    const service = serviceAnnotations?.name.replace("shop_", "") ?? "";
    const image = this.imageOf(spec);
    const isFirst = !this.containers.some((container) => container.image === image);
    const works = this.works(service, image) && !(isFirst && image.version === "fails once");
    if (works) this.#formats.set(service, image.format);
    const comesUp = works || image.version === "crashes" || !spec?.container?.healthcheck;
    const exit = exitOf(service, image, works);
    const container = { service, image, secret, works, comesUp, exit, isUp: comesUp };
    this.containers.push(container);
    if (service === "assets") this.assets = image;
    return container;
  }
}

function exitOf(service: string, { version }: Image, works: boolean): Container["exit"] {
  if (service === "assets") return { afterMs: 500, code: 0 };
  if (service === "migrate") return { afterMs: 1_000, code: version === "bad migration" ? 1 : 0 };
  if (works) return version === "crashes late" ? { afterMs: 5 * monitorMs, code: 1 } : undefined;
  if (version === "crashes") return { afterMs: monitorMs - 1_000, code: 1 };
  // Without a health check, a version that never gets ready gives up by itself.
  return { afterMs: version === "never healthy" ? 3_000 : 100, code: 1 };
}
