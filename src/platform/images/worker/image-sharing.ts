import { EventEmitter, once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { isDiskFault } from "../../../api/syntax/disk-faults.ts";
import type { FetchReport } from "../../../gen/skep/FetchReport.ts";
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
import { FetchReporter } from "./fetch-reporter.ts";
import { ImagePrefetcher } from "./image-prefetcher.ts";
import { ImageReplicator } from "./image-replicator.ts";
import type { ImageSourceDeps } from "./image-source.ts";
import { heldImage, limitInventory } from "./inventory.ts";
import { PullNotes } from "./pull-notes.ts";
import { type NodeAddresses, SourceListener, type SourceListenerDeps } from "./source-listener.ts";
import { TaskImages } from "./task-images.ts";

/** Timeout for requests to the leader, and for the managers to store a changed image inventory. */
const leaderTimeoutMs = 3_000;

export interface ImageSharingDeps extends WorkerCore, Pick<SourceListenerDeps, "alsoServe"> {
  readonly identity: IdentitySource;
  readonly addresses: NodeAddresses;
}

/** The node side of peer-to-peer image sharing: reports and serves local images, and fetches images for tasks. */
export class ImageSharing implements WorkerPart {
  readonly catalog: UnaryApi<ImageCatalogClient>;
  readonly tasks: TaskImages;
  readonly source: ImageSourceDeps;
  readonly #deps: ImageSharingDeps;
  readonly #listener: SourceListener;
  readonly #replicator: ImageReplicator;
  readonly #prefetcher: ImagePrefetcher;
  readonly #progressNotes: PullNotes;
  readonly #reporter: FetchReporter;
  readonly #messages = new EventEmitter().setMaxListeners(0);
  #isStopped = false;
  #leader: string | undefined;
  #inventory: HeldImage[] = [];
  /** This node's inventory as stored by the managers, or undefined if they have none. */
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
    const onTransfers = () => {
      this.#progressNotes.follow();
      if (!this.#isStopped) this.#reporter.follow();
    };
    this.tasks = new TaskImages({ images, catalog, openPeers, onTransfers, clock, log });
    const transfers = () => this.tasks.transfers;
    this.#progressNotes = new PullNotes({ tasks: deps.tasks, show: deps.onWait, transfers, clock });
    this.#reporter = new FetchReporter({ transfers, send: (it) => this.#report(it), clock });
    const hasFreeSpace = () =>
      !deps.pressure.shortages.some(
        ({ resource }) => resource === "disk" || resource === "inodes" || isDiskFault(resource),
      );
    this.#prefetcher = new ImagePrefetcher({ tasks: this.tasks, hasFreeSpace, clock, log });
    this.#replicator = new ImageReplicator(this.tasks, clock);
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
    const { images, identity, refreshDescription } = this.#deps;
    this.#inventory = limitInventory(this.heldImages());
    this.#unsubscribe = [
      identity.onChange(() => void this.#listener.followRole().then(refreshDescription)),
      images.onChange(async () => {
        this.#inventory = limitInventory(this.heldImages());
        refreshDescription();
        await this.#waitUntilConfirmed();
      }),
    ];
    await this.#listener.followRole();
  }

  async stop(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#isStopped = true;
    this.#replicator.follow([]);
    this.#prefetcher.follow([]);
    this.#progressNotes.stop();
    this.#reporter.stop();
    await this.#listener.stop();
  }

  inventory(): ImageInventory {
    // `takesOrders` tells the leader that it may ask this node to replicate images.
    return { address: this.#listener.address, images: this.#inventory, takesOrders: true };
  }

  /** All images of this node, including those that do not fit into its inventory. */
  heldImages(): HeldImage[] {
    const { images } = this.#deps;
    const byId = new Map(images.list().map((image) => [image.id, image]));
    return images.storedImages().map((stored) => {
      const image = byId.get(stored.id);
      return heldImage(stored, image?.architecture ?? "", image?.config);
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
    this.#prefetcher.follow(upcomingImages);
    this.#replicator.follow(node?.imageOrders.map(({ reference }) => reference) ?? []);
  }

  #report(fetches: FetchReport): void {
    if (this.#leader === undefined) return;
    this.#deps.channels
      .unary(this.#leader, "Dispatcher", "Report", { fetches }, { timeoutMs: leaderTimeoutMs })
      .catch((err: unknown) => this.#deps.log.debug({ err }, "could not report image downloads"));
  }

  // A build returns only once the managers know its tag, so that the next command can create a service from it.
  async #waitUntilConfirmed(): Promise<void> {
    const timeout = new AbortController();
    const timer = this.#deps.clock.setTimer(leaderTimeoutMs, () => timeout.abort());
    // The leader may add or drop other fields, so compare only ids, digests and tags.
    const names = (all: readonly HeldImage[]) =>
      all.map(({ id, digests, tags }) => [
        id,
        digests,
        ...tags.map(({ name, kind, atMs, isPushed }) => [name, kind, atMs, isPushed]),
      ]);
    const isConfirmed = () =>
      isDeepStrictEqual(names(this.#confirmed ?? this.#inventory), names(this.#inventory));
    while (this.#leader !== undefined && !timeout.signal.aborted && !isConfirmed()) {
      await once(this.#messages, "message", { signal: timeout.signal }).catch(() => {});
    }
    timer.cancel();
  }
}
