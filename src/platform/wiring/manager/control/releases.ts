import type { Masks } from "../../../../api/syntax/variables/mask.ts";
import { ClusterError, failedPrecondition } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { BuiltImage } from "../../../../gen/skep/BuiltImage.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { judgeFindings, reportFindings } from "../../../../manager/control/guarded-update.ts";
import type { ControlMethods } from "../../../../manager/control/methods.ts";
import { preflightTunnel } from "../../../../manager/encryption/tunnel-preflight.ts";
import { imageKey } from "../../../../model/images/image-key.ts";
import { isEncrypted } from "../../../../model/networks/encrypted-network.ts";
import { specName } from "../../../../model/object-name.ts";
import {
  activeReleaseOf,
  hasSucceeded,
  releasesOf,
  storedReleasesOf,
} from "../../../../model/releases.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { acceptRelease } from "../../../deploys/manager/releases/accept.ts";
import { acceptRollback } from "../../../deploys/manager/releases/accept-rollback.ts";
import { markReleaseFailed } from "../../../deploys/manager/releases/apply-move.ts";
import { progressOf } from "../../../deploys/manager/releases/progress.ts";
import { findRelease, removeHistory } from "../../../deploys/manager/releases/retention.ts";
import { compareStates } from "../../../guard/manager/compare-states.ts";
import { dataFindings } from "../../../guard/manager/data-findings.ts";
import { downgradeFindings } from "../../../guard/manager/downgrade-findings.ts";
import { guardedState, plannedByRelease } from "../../../guard/manager/guarded-state.ts";
import { rollbackDataFindings } from "../../../guard/manager/passed-over-data.ts";
import { plannedRunFindings } from "../../../guard/manager/run-findings.ts";
import { sourceFindings } from "../../../guard/manager/source-findings.ts";
import { ClusterImageInventory, canServe } from "../../../images/manager/image-inventory.ts";
import { buildsOf, distinctBuilds } from "../../../images/manager/removed-builds.ts";
import { maskedRelease, stackMasks } from "../../../variables/manager/hidden.ts";
import type { PlatformControlDeps } from "./deps.ts";
import { releaseWrites } from "./release-writes.ts";

type ReleaseMethods = Pick<
  ControlMethods,
  | "createRelease"
  | "listReleases"
  | "lendLogins"
  | "queueDeploy"
  | "cancelRelease"
  | "removeReleases"
  | "listBuiltImages"
>;

/** Control methods for releases. A release is one numbered deploy or rollback of a stack. */
export function releaseMethods(deps: PlatformControlDeps): ReleaseMethods {
  const { store, readBarrier, clock, random } = deps;
  const imageInventory = new ClusterImageInventory();
  const writes = releaseWrites();
  return {
    async createRelease(request) {
      // A no-op request never goes through Raft, so without the barrier it could be based on stale state.
      await readBarrier();
      const accept = (tx: Transaction): ReturnType<typeof acceptRollback> =>
        (request.isRollback ? acceptRollback : acceptRelease)(tx, request, {
          writes,
          nowMs: clock.now(),
          newId: () => newId(random),
          begin: () => store.begin(),
        });
      if (mayEncrypt(store.view(), request)) {
        // Dry-run the release to find the networks whose encrypted tunnel must be tested first.
        const plannedNetworks = accept(store.begin()).release?.networks ?? [];
        const newlyEncrypted = plannedNetworks
          .filter(({ getsEncrypted }) => getsEncrypted)
          .flatMap(({ id }) => store.view().get("network", id) ?? []);
        await preflightTunnel(newlyEncrypted, `stack ${request.stack}`, deps);
      }
      // The change guard compares the cluster before and after the release, and reports harmful effects.
      const acceptGuarded = (tx: Transaction) => {
        const before = guardedState(tx);
        const ofSources = request.isTransient ? [] : sourceFindings(tx, request);
        const { duplicateVolumes, finding, ...response } = accept(tx);
        // An empty `basis` means that this is a retry of a request that already created its release.
        if (response.basis === "" || request.guard === "GUARD_SKIP") return response;
        // Even without a new release, the labels of a secret may have changed.
        const steps = response.isUnchanged ? [] : (response.release?.steps ?? []);
        const ofData = request.isRollback
          ? rollbackDataFindings(tx, editOf(steps).requested)
          : dataFindings(tx, editOf(steps), duplicateVolumes);
        const ofImages = request.isRollback
          ? []
          : downgradeFindings(tx, editOf(steps).requested, {
              nowMs: clock.now(),
              isDeploy: true,
            });
        const findings = compareStates(tx, before, guardedState(tx, plannedByRelease(steps)), {
          nowMs: clock.now(),
          isRollback: request.isRollback,
          findings: response.isUnchanged
            ? []
            : [...ofSources, ...ofData, ...ofImages, ...plannedRunFindings(tx, steps)],
        });
        const report = request.isDryRun ? reportFindings : judgeFindings;
        return { ...response, ...report(finding ? [finding, ...findings] : findings, request) };
      };
      if (request.isDryRun) return acceptGuarded(store.begin());
      const response = await store.update(acceptGuarded);
      const { stack, ticket } = request;
      // The release stands, and a ticket that stays runs out by itself.
      if (ticket)
        await deps
          .leader?.()
          ?.deployQueue?.leave(stack, ticket)
          .catch(() => {});
      return response;
    },
    // An empty `stack` selects all stacks, and `number` 0 selects all releases of the stack.
    async listReleases({ stack, number, isBrief }) {
      await readBarrier();
      const view = store.view();
      const masksByStack = new Map<string, Masks>();
      const redact = (release: Release) => {
        const masks = masksByStack.get(release.stack) ?? stackMasks(view, release.stack);
        masksByStack.set(release.stack, masks);
        return maskedRelease(isBrief || stack === "" ? withoutContent(release) : release, masks);
      };
      if (stack === "") {
        const all = [...view.all("release")]
          .filter(({ isTransient }) => !isTransient)
          .sort((a, b) => a.stack.localeCompare(b.stack) || b.number - a.number);
        return { releases: all.map(redact), progress: [] };
      }
      const releases = releasesOf(view, stack);
      if (number === 0) return { releases: releases.map(redact), progress: [] };
      // A transient release is not listed, but its client follows it by its number.
      const release =
        storedReleasesOf(view, stack).find((stored) => stored.number === number) ??
        findRelease(releases, stack, number);
      const isLatest = release.isTransient || release === releases[0];
      const progress = isLatest ? progressOf(release, view, clock.now()) : [];
      return {
        releases: [redact(release)],
        progress: deps.leader?.()?.fetchProgress?.addToSteps(view, release, progress) ?? progress,
        hasLentLogins: deps.delegatedLogins?.has(stack) ?? false,
      };
    },
    async lendLogins({ stack, logins }) {
      await readBarrier();
      deps.delegatedLogins?.delegate(stack, logins);
      return {};
    },
    async queueDeploy(request) {
      await readBarrier();
      const queue = deps.leader?.()?.deployQueue;
      if (queue !== undefined) return await queue.answer(request);
      throw new ClusterError("NOT_LEADER", "the leader has only just been elected");
    },
    async cancelRelease({ stack, user, number }) {
      return await store.update((tx) => {
        const release = activeReleaseOf(tx, stack);
        if (number > 0 && release?.number !== number) {
          const message = `release ${number} of stack ${stack} is not being deployed, so nothing was undone`;
          throw failedPrecondition(message);
        }
        if (release === undefined) {
          throw failedPrecondition(`stack ${stack} is not being deployed`);
        }
        const failure = { message: `it was cancelled by ${user}`, taskId: "" };
        const failed = release.failure ? release : markReleaseFailed(release, failure, clock.now());
        tx.update("release", {
          ...failed,
          failure: failed.failure && { ...failed.failure, isCancelled: true },
        });
        return { number: release.number };
      });
    },
    async removeReleases({ stack }) {
      await store.update((tx) => removeHistory(tx, stack));
      return {};
    },
    async listBuiltImages({ stack }) {
      await readBarrier();
      const view = store.view();
      if (stack === "") return { images: buildsOfAllStacks(view, imageInventory) };
      const releases = releasesOf(view, stack);
      const steps = [
        ...releases.filter(hasSucceeded),
        ...releases.filter((release) => !hasSucceeded(release)),
      ].flatMap((release) => release.steps);
      const builds = lastOfEach(steps, ({ buildKey, image }) => `${buildKey} ${image}`);
      const images = builds.flatMap(({ buildKey: key, image: reference }) => {
        if (key === "") return []; // The image was not built by the deploy.
        const copies = imageInventory.find(view.all("node"), imageKey(reference).digest);
        const served = copies.find(({ node }) => canServe(node));
        return served === undefined
          ? []
          : { key, reference, architecture: served.image.architecture, tags: [] };
      });
      return { images };
    },
  };
}

function buildsOfAllStacks(view: StoreView, imageInventory: ClusterImageInventory): BuiltImage[] {
  const copiesOf = (reference: string) =>
    imageInventory.find(view.all("node"), imageKey(reference).digest);
  // Once a removed stack's image is gone, its name is free.
  const removed = view.cluster()?.removedBuilds?.builds ?? [];
  const builds = [
    ...removed.filter(({ reference }) => copiesOf(reference).length > 0),
    ...[...view.all("release")].flatMap(buildsOf),
  ];
  return distinctBuilds(builds).map((build) => {
    const copies = copiesOf(build.reference);
    const tags = new Set(copies.flatMap(({ image }) => image.tags.map(({ name }) => name)));
    return { ...build, architecture: "", tags: [...tags] };
  });
}

function editOf(steps: readonly ReleaseStep[]) {
  const changing = steps.filter(({ action }) => action !== "STEP_KEEP");
  return {
    requested: changing.flatMap(({ spec }) => spec ?? []),
    removed: changing.flatMap(({ name, spec }) => (spec ? [] : name)),
    isWholeStack: true,
  };
}

// Whether the request may enable encryption on an existing network. This cheap check saves most releases an extra dry
// run.
function mayEncrypt(view: StoreView, request: CreateReleaseRequest): boolean {
  const specs = request.isRollback
    ? releasesOf(view, request.stack).flatMap(({ networks }) => networks.map(({ spec }) => spec))
    : request.networks;
  return specs.some((spec) => {
    const existing = view.byName("network", specName(spec));
    return existing !== undefined && !isEncrypted(existing) && isEncrypted({ spec });
  });
}

function withoutContent(release: Release): Release {
  return {
    ...release,
    origin: release.origin && { ...release.origin, compose: "" },
    steps: release.steps.map((step) => ({ ...step, spec: null, before: null })),
  };
}
