import { EventEmitter, once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { isDiskFault } from "../../../api/syntax/disk-faults.ts";
import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { ImageCatalogClient } from "../../../gen/skep/ImageCatalog.ts";
import type { ImageInventory } from "../../../gen/skep/ImageInventory.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../../gen/skep/SessionMessage.ts";
import type { UnaryApi } from "../../../rpc/api.ts";
import { ChannelPool } from "../../../rpc/channel-pool.ts";
import type { IdentitySource } from "../../../rpc/credentials.ts";
import { createLeaderApi } from "../../../rpc/leader-forward.ts";
import type { WorkerCore, WorkerPart } from "../../../worker/worker-platform.ts";
import { EarlyFetches } from "./early-fetches.ts";
import type { ImageSourceDeps } from "./image-source.ts";
import { heldImage, limitInventory } from "./inventory.ts";
import { OrderedImages } from "./ordered-images.ts";
import { PullNotes } from "./pull-notes.ts";
import { type NodeAddresses, SourceListener, type SourceListenerDeps } from "./source-listener.ts";
import { TaskImages } from "./task-images.ts";

/** How long a question waits for the leader, and a change of the images for the managers to store it. */
const leaderTimeoutMs = 3_000;

export interface ImageSharingDeps extends WorkerCore, Pick<SourceListenerDeps, "alsoServe"> {
  readonly identity: IdentitySource;
  readonly addresses: NodeAddresses;
}

/** This node's part in sharing images: it reports those that it has, serves them, and fetches those of its tasks. */
export class ImageSharing implements WorkerPart {
  readonly catalog: UnaryApi<ImageCatalogClient>;
  readonly tasks: TaskImages;
  readonly source: ImageSourceDeps;
  readonly #deps: ImageSharingDeps;
  readonly #listener: SourceListener;
  readonly #ordered: OrderedImages;
  readonly #early: EarlyFetches;
  readonly #notes: PullNotes;
  readonly #messages = new EventEmitter().setMaxListeners(0);
  #isStopped = false;
  #leader: string | undefined;
  #held: HeldImage[] = [];
  /** The images of this node as the managers have stored them, if they do. */
  #confirmed: readonly HeldImage[] | undefined;
  #unsubscribe: (() => void)[] = [];

  constructor(deps: ImageSharingDeps) {
    const { images, identity, clock } = deps;
    const log = deps.log.child({ module: "image-sharing" });
    this.#deps = deps;
    const catalog = createLeaderApi<UnaryApi<ImageCatalogClient>>(
      {
        service: "ImageCatalog",
        local: () => undefined,
        leaderAddress: () => this.#leader,
        isRead: () => true,
        timeoutMs: leaderTimeoutMs,
      },
      deps,
    );
    const openPeers = () =>
      new ChannelPool({
        identity,
        clock,
        log,
        detours: deps.channels.detours,
        serverRole: "worker",
      });
    this.catalog = catalog;
    const onTransfers = () => this.#notes.follow();
    this.tasks = new TaskImages({ images, catalog, openPeers, onTransfers, clock, log });
    const transfers = () => this.tasks.transfers;
    this.#notes = new PullNotes({ tasks: deps.tasks, show: deps.onWait, transfers, clock });
    const hasRoom = () =>
      !deps.pressure.shortages.some(
        ({ resource }) => resource === "disk" || resource === "inodes" || isDiskFault(resource),
      );
    this.#early = new EarlyFetches({ tasks: this.tasks, hasRoom, clock, log });
    this.#ordered = new OrderedImages(this.tasks, clock);
    this.source = { images, catalog, incoming: (reference) => this.tasks.incoming(reference) };
    this.#listener = new SourceListener(deps.addresses, this.source, {
      identity,
      clock,
      log,
      managers: deps.managers,
      alsoServe: deps.alsoServe,
    });
  }

  /** The port on which this worker serves images; 0 on a manager. */
  get port(): number {
    return this.#listener.port;
  }

  async start(): Promise<void> {
    const { images, identity, describeAgain } = this.#deps;
    this.#held = limitInventory(this.heldImages());
    this.#unsubscribe = [
      identity.onChange(() => void this.#listener.followRole().then(describeAgain)),
      images.onChange(async () => {
        this.#held = limitInventory(this.heldImages());
        describeAgain();
        await this.#untilConfirmed();
      }),
    ];
    await this.#listener.followRole();
  }

  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#isStopped = true;
    this.#ordered.follow([]);
    this.#early.follow([]);
    this.#notes.stop();
    await this.#listener.stop();
  }

  inventory(): ImageInventory {
    return { address: this.#listener.address, images: this.#held, takesOrders: true };
  }

  /** All images of this node, including those that do not fit into its inventory. */
  heldImages(): HeldImage[] {
    const { images } = this.#deps;
    const byId = new Map(images.list().map((image) => [image.id, image]));
    return images.storedImages().map((one) => {
      const image = byId.get(one.id);
      return heldImage(one, image?.architecture ?? "", image?.config.volumes);
    });
  }

  describe(): Pick<NodeDescription, "images"> {
    return { images: this.inventory() };
  }

  connected(leader: string): void {
    this.#leader = leader;
  }

  disconnected(): void {
    this.#leader = undefined;
  }

  message({ node, upcomingImages }: SessionMessage): void {
    this.#confirmed = node?.description?.images?.images;
    this.#messages.emit("message");
    if (this.#isStopped) return;
    this.#early.follow(upcomingImages);
    this.#ordered.follow(node?.imageOrders.map(({ reference }) => reference) ?? []);
  }

  // A build ends only when the managers know its tag, so that the next command can create a service from it.
  async #untilConfirmed(): Promise<void> {
    const late = new AbortController();
    const timer = this.#deps.clock.setTimer(leaderTimeoutMs, () => late.abort());
    // The leader stores more than it was sent, or less, so only the names are compared.
    const names = (all: readonly HeldImage[]) =>
      all.map(({ id, digests, tags }) => [
        ...[id, digests],
        ...tags.map(({ name, kind, atMs, isPushed }) => [name, kind, atMs, isPushed]),
      ]);
    const isConfirmed = () =>
      isDeepStrictEqual(names(this.#confirmed ?? this.#held), names(this.#held));
    while (this.#leader !== undefined && !late.signal.aborted && !isConfirmed()) {
      await once(this.#messages, "message", { signal: late.signal }).catch(() => {});
    }
    timer.cancel();
  }
}
