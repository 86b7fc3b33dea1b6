import { type Clock, sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import { archiveImageOf } from "../../../../model/project-files.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { ChannelPool } from "../../../../rpc/channel-pool.ts";
import type { IdentitySource } from "../../../../rpc/credentials.ts";
import type { Store } from "../../../../store/store.ts";
import { ClusterImageInventory, canServe } from "../../../images/manager/image-inventory.ts";
import { changeSavedImages, markImages } from "../../../images/manager/saved/record-images.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import { openAtPeer } from "../../../images/worker/peer-fetch.ts";
import { backgroundAccess } from "../../manager/repository/access.ts";
import {
  imageFile,
  imageTag,
  imageTags,
  snapshotsOfImage,
} from "../../manager/repository/image-snapshots.ts";
import { failedFor } from "../../restic/failure.ts";
import { requireComplete } from "../../restic/listing.ts";
import type { Snapshot } from "../../restic/output.ts";
import type { Restic } from "../../restic/restic.ts";
import { listSnapshots, type SnapshotLister } from "../../restic/snapshot-cache.ts";
import { packImage } from "./image-archive.ts";

export interface ImageSaverDeps {
  readonly store: Store;
  readonly isLeader: () => boolean;
  readonly restic: SnapshotLister &
    Pick<Restic, "backup" | "identify" | "stream" | "removeOwnLocks">;
  readonly identity: IdentitySource;
  readonly clock: Clock;
  readonly log: Logger;
}

const tickMs = 500;
const retryMs = 60_000;
const lockWaitMs = 5 * 60_000;
/** The number of nodes that one attempt tries to fetch an image from. */
const holdersMax = 3;
const errorLengthMax = 500;

/** Runs on the leader, and backs up each needed image that is missing from the restic repository. */
export class ImageSaver {
  readonly #deps: ImageSaverDeps;
  readonly #inventory = new ClusterImageInventory();
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;
  #locksCheckedAtMs = Number.NEGATIVE_INFINITY;
  #lastRun = { fingerprint: "", atMs: 0 };

  constructor(deps: ImageSaverDeps) {
    this.#deps = deps;
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { clock, log, isLeader } = this.#deps;
    while (!this.#stop.signal.aborted) {
      try {
        await sleep(clock, tickMs, this.#stop.signal);
        if (isLeader()) await this.#step();
        await this.#removeStaleLocks();
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "a step of saving images has failed");
      }
    }
  }

  // A manager that was killed while it was the leader may have left a restic lock.
  async #removeStaleLocks(): Promise<void> {
    const { store, restic, clock } = this.#deps;
    const access = backgroundAccess(store.view());
    if (access === undefined || clock.monotonic() - this.#locksCheckedAtMs < retryMs) return;
    this.#locksCheckedAtMs = clock.monotonic();
    await restic.removeOwnLocks(access, { signal: this.#stop.signal });
  }

  async #step(): Promise<void> {
    const { store, clock } = this.#deps;
    const { repository, savedImages } = store.view().cluster() ?? {};
    const access = backgroundAccess(store.view());
    if (!repository || !access || !savedImages?.images.length) return;
    const { images, answeredRequests } = savedImages;
    const { id, status, requests } = repository;
    // The repository is listed again whenever it may have changed, which includes each backup of the swarm.
    const fingerprint = JSON.stringify([
      id,
      requests,
      status?.snapshotId,
      status?.prunedAt,
      status?.losses,
      images.filter((image) => image.readError).length,
    ]);
    const mayRetry = clock.monotonic() - this.#lastRun.atMs >= retryMs;
    const isDue = ({ state, saveError }: SavedImage) =>
      state === "IMAGE_UNSAVED" && (saveError === "" || mayRetry);
    if (fingerprint === this.#lastRun.fingerprint && !images.some(isDue)) return;
    const isBackupRequested = answeredRequests !== requests;
    // A backup that is requested for a repair saves all images again, because any snapshot may be missing data.
    const isRepair = status?.damage?.isNew === true && isBackupRequested;
    await this.#saveMissing(access, images, isRepair);
    if (isBackupRequested)
      await store.update((tx) => changeSavedImages(tx, { answeredRequests: requests }));
    this.#lastRun = { fingerprint, atMs: clock.monotonic() };
  }

  async #saveMissing(
    access: RepositoryAccess,
    images: readonly SavedImage[],
    isRepair: boolean,
  ): Promise<void> {
    const { restic, store, isLeader } = this.#deps;
    const mark = (ids: readonly string[], change: Partial<SavedImage>) =>
      store.update((tx) => markImages(tx, ids, change));
    let snapshots: Snapshot[];
    try {
      snapshots = await restic.snapshots(access, [imageTag], { signal: this.#stop.signal });
    } catch (error) {
      const unsaved = images.filter(({ state }) => state === "IMAGE_UNSAVED");
      return await mark(
        unsaved.map(({ id }) => id),
        this.#logFailure(errorMessage(error)),
      );
    }
    // Ignore snapshots of the swarm that this one was restored from, because users may delete them.
    const ownSnapshots = snapshots.filter(({ host }) => host === access.host);
    const ids = [...new Set(images.map(({ id }) => id))];
    const present = ids.filter((id) => !isRepair && snapshotsOfImage(ownSnapshots, id).length > 0);
    await mark(present, { state: "IMAGE_SAVED", saveError: "" });
    for (const id of ids.filter((candidate) => !present.includes(candidate))) {
      // While earlier images were saved, leadership may have moved, or this image may have become unneeded.
      if (!isLeader() || !savedImagesOf(store.view()).some((image) => image.id === id)) continue;
      await mark([id], await this.#save(access, id, snapshotsOfImage(snapshots, id)));
    }
  }

  async #save(
    access: RepositoryAccess,
    id: string,
    existingSnapshots: readonly Snapshot[],
  ): Promise<Partial<SavedImage>> {
    const { restic, store, log } = this.#deps;
    const call = { signal: this.#stop.signal, lockWaitMs };
    const holders = this.#inventory.find(store.view().all("node"), id).map(({ node }) => node);
    if (holders.length + existingSnapshots.length === 0) return await this.#confirmLoss(access, id);
    // Try managers first, then workers, then existing snapshots.
    const sources = [
      ...holders
        .filter(canServe)
        .sort((a, b) => Number(b.role === "MANAGER") - Number(a.role === "MANAGER"))
        .slice(0, holdersMax)
        .map((node) => () => this.#archiveFrom(node, id)),
      ...existingSnapshots.map(
        (snapshot) => () => restic.stream(access, snapshot.id, imageFile, call),
      ),
    ];
    let reason = `no node that has it is up (${holders.map(hostnameOf).join(", ")})`;
    for (const content of sources) {
      try {
        await restic.backup(
          access,
          { source: { file: imageFile, content }, tags: imageTags(id) },
          call,
        );
        // Check that the repository still exists: if it has vanished, restic recreates its folders and reports success.
        await restic.identify(access, call);
        log.info({ image: id }, "saved an image in the repository");
        return { state: "IMAGE_SAVED", saveError: "" };
      } catch (error) {
        reason = errorMessage(error);
        // The repository itself is at fault, so trying another source would only delay the error.
        if (failedFor(error, "missing", "unreachable", "other-repository", "denied")) break;
      }
    }
    return this.#logFailure(reason);
  }

  // No node asks for a lost image, so a snapshot that restic has only skipped must not count as missing.
  async #confirmLoss(access: RepositoryAccess, id: string): Promise<Partial<SavedImage>> {
    try {
      const listing = await listSnapshots(this.#deps.restic, access, { signal: this.#stop.signal });
      const isLost = snapshotsOfImage(requireComplete(listing), id).length === 0;
      return { state: isLost ? "IMAGE_LOST" : "IMAGE_UNSAVED", saveError: "" };
    } catch (error) {
      return this.#logFailure(errorMessage(error));
    }
  }

  async *#archiveFrom(node: Node, id: string): AsyncGenerator<Uint8Array> {
    const { identity, clock, log } = this.#deps;
    const peers = new ChannelPool({ identity, clock, log, serverRole: "worker" });
    const ended = new AbortController();
    const signal = AbortSignal.any([this.#stop.signal, ended.signal]);
    try {
      const address = node.description?.images?.address ?? "";
      yield* packImage(
        id,
        await openAtPeer(address, id, { peers, clock, signal }),
        this.#filesKeyOf(id),
      );
    } catch (cause) {
      throw new Error(`node ${hostnameOf(node)} did not deliver it: ${errorMessage(cause)}`, {
        cause,
      });
    } finally {
      ended.abort();
      peers.stop();
    }
  }

  /** If the image holds encrypted project files, returns their key, so that they are saved decrypted. */
  #filesKeyOf(id: string): Uint8Array | undefined {
    const view = this.#deps.store.view();
    return [...view.all("secret")].find((secret) => archiveImageOf(secret) === id)?.spec?.data;
  }

  #logFailure(reason: string): Partial<SavedImage> {
    this.#stop.signal.throwIfAborted();
    this.#deps.log.error({ err: reason }, "could not save an image in the repository");
    return { state: "IMAGE_UNSAVED", saveError: reason.slice(0, errorLengthMax) };
  }
}
