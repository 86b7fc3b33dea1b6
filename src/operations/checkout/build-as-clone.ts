import { lstatSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { BuildLineJson } from "../../api/wire/build.ts";
import type { RequestedFiles } from "../../base/file-selection/match-source.ts";
import { isSender, senderOfRelease } from "../../project/checkout/checkout.ts";
import {
  cacheFolderName,
  isDependencyFolder,
  isToolLeftover,
} from "../../project/checkout/generated-files.ts";
import { contextEntries, type LocalContext } from "../build/context-files.ts";
import type { ContextView } from "../build/context-view.ts";
import type { BuildCall } from "../build/send-build.ts";
import type { BuildFiles } from "./build-files.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";

type Result = NonNullable<BuildLineJson["aux"]>;

export interface CloneDeps {
  readonly files: BuildFiles;
  /** Whether another build uses the image as its base, and so needs its tag. */
  readonly isBase: boolean;
  send(call: BuildCall): Promise<Result>;
}

/**
 * Builds so that all checkouts of a commit get the same image (decision 0083). The build key (the cache key) is
 * computed as for a clean clone plus the private files, i.e. git-ignored files such as .env. On a cache miss, the real
 * build also gets generated files such as node_modules.
 */
export async function buildAsClone(
  call: BuildCall,
  { files, isBase, send }: CloneDeps,
): Promise<Result> {
  const { checkout, releases } = files.checkoutDeploy;
  const wasInGit = releases.some(({ Place }) => Place?.Checkout?.CommitTime);
  if (!checkout.hasGit && !wasInGit && !files.checkoutDeploy.isPreview) return await send(call);
  const image = call.query.get("t") ?? "";
  // The generated files that the clean view has left out so far.
  const hidden = new Set<string>();
  // A preview stack gets private files only on request.
  const isWithheld = (path: string) =>
    basename(path) === cacheFolderName ||
    (!files.supplied.has(path) && files.checkoutDeploy.isWithheld(path));
  const cleanView: ContextView = {
    name: "clean",
    added: files.supplied,
    modeOf: (...args) => files.modeOf(...args),
    isHidden(path) {
      const name = basename(path);
      if (name === cacheFolderName) return true;
      // A dependency folder inside an ignored folder, such as dist/vendor, is bundler output that must be served.
      const isGenerated =
        isToolLeftover(name) || (isDependencyFolder(name) && !checkout.isIgnored(dirname(path)));
      if (name === ".git" || (isGenerated && checkout.isIgnored(path))) hidden.add(path);
      return hidden.has(path) || isWithheld(path);
    },
  };
  const dryRunQuery = new URLSearchParams(call.query);
  dryRunQuery.set("dryRun", "true");
  const reads = new Map<LocalContext, RequestedFiles | undefined>();
  const dryRunResult = await send({
    ...call,
    query: dryRunQuery,
    view: cleanView,
    onList: (context, wanted) => void reads.set(context, wanted),
  });
  // Store the private files that the Dockerfile reads, and note those that the cluster supplied.
  const suppliedNotes = [...reads].flatMap(
    ([context, wanted]) =>
      files.recordReads(
        context.directory,
        contextEntries(context, wanted && { ...wanted, withRest: false }),
      ) ?? [],
  );
  for (const text of suppliedNotes) files.messages.add(`image ${image}: ${text}`);
  const currentRelease = releases.find(({ State }) => State === "deployed");
  const isRunning = currentRelease?.Services.some(
    ({ Image }) => Image === `${image}@${dryRunResult.ID}`,
  );
  // Only a real build moves the tag.
  const needsTag = call.query.get("dryRun") !== "true" && (isBase || !isRunning);
  const isCacheHit = dryRunResult.ID !== "";
  if (isCacheHit && ![...hidden].some((path) => isFreshInstall(files.checkoutDeploy, path)))
    return needsTag ? await send({ ...call, view: cleanView }) : dryRunResult;
  // Build keys of the former format hash the files on disk, so also look the image up without the view.
  if (dryRunResult.HasFormerKey && suppliedNotes.length === 0 && !files.checkoutDeploy.isPreview) {
    const found = await send({ ...call, query: dryRunQuery });
    if (found.ID) return withInputsOf(dryRunResult, found);
  }
  for (const { directory } of reads.keys()) files.checkMissingFiles(image, directory);
  const view = hidden.size > 0 ? { ...cleanView, name: "whole", isHidden: isWithheld } : cleanView;
  return withInputsOf(dryRunResult, await send({ ...call, view }));
}

// Whether dependencies were installed after this checkout's last deploy. Running a forgotten `npm install` must produce
// a new image.
function isFreshInstall({ checkout, releases: [newest] }: CheckoutDeploy, path: string): boolean {
  if (!isDependencyFolder(basename(path)) || !isSender(checkout, senderOfRelease(newest?.Place)))
    return false;
  return lstatSync(path).mtimeMs > Date.parse(newest?.CreatedAt ?? "");
}

// Takes the first part of the key, the hash of the inputs, from `clean`. The other parts identify the base images,
// which only a real build refreshes.
function withInputsOf(clean: Result, built: Result): Result {
  const [inputs] = clean.BuildKey?.split(":") ?? [];
  return inputs && built.BuildKey
    ? { ...built, BuildKey: built.BuildKey.replace(/^[^:]*/, inputs) }
    : built;
}
