import { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { archiveLabel } from "../../api/syntax/project-files/marks.ts";
import type {
  FilesFoundJson,
  FilesQueryJson,
  FilesStoredJson,
} from "../../api/wire/project-files.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { invalidArgument, isClusterError } from "../../base/errors.ts";
import { formatBytes } from "../../base/size.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { escapeControlInLines } from "../../client/text/escape-control.ts";
import { applyPlacements, placementLine } from "../../project/folders/apply-placements.ts";
import type { Disk } from "../../project/folders/disk.ts";
import { devicePathsOf, pathReport, withCreatedFolders } from "../../project/folders/host-paths.ts";
import { localDisk } from "../../project/folders/local-disk.ts";
import { type DeployedStackInfo, mountHistoryOf } from "../../project/folders/mount-history.ts";
import { secretNameOf } from "../../project/folders/object-names.ts";
import type { Packed } from "../../project/folders/pack.ts";
import { planFolders } from "../../project/folders/plan-folders.ts";
import { choiceText, type Source } from "../../project/folders/sources.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import type { CheckoutDeploy } from "../checkout/open-checkout.ts";
import { type PackedMount, packMounts } from "../checkout/pack-mounts.ts";
import { withRetry } from "../retry-request.ts";
import { notice, type OperationSession, warning } from "../session.ts";
import { findPaths } from "../stacks/find-paths.ts";
import { getRelease, listReleases } from "../stacks/release-calls.ts";
import { listStackServices } from "../stacks/stack-state.ts";

export interface FolderOptions {
  readonly dryRun?: boolean;
  readonly quiet?: boolean;
  /** Defaults to the local file system. */
  readonly disk?: Disk | undefined;
  readonly checkoutDeploy?: CheckoutDeploy | undefined;
}

/**
 * Converts bind mounts of project paths into volumes and secrets, reports the result for each, and uploads large
 * archives that the cluster lacks. Throws INVALID_ARGUMENT before anything is uploaded.
 */
export async function convertProjectMounts(
  session: OperationSession,
  stack: string,
  model: StackModel,
  options: FolderOptions,
): Promise<StackModel> {
  const { paths } = model;
  const hasBinds = model.services.some(({ fields }) =>
    fields.volumes?.some(({ type }) => type === "bind"),
  );
  if (paths === undefined || !hasBinds) return model;
  const {
    quiet,
    dryRun,
    checkoutDeploy,
    disk = localDisk(paths.folder, checkoutDeploy?.isWithheld),
  } = options;
  const note = (text: string) => quiet || session.emit(notice(escapeControlInLines(text)));
  const state = await withRetry(session, () => readStackState(session, stack));
  const history = mountHistoryOf(stack, paths, { ...state, here: checkoutDeploy?.place });
  if (checkoutDeploy) Object.assign(checkoutDeploy.pathLabels, history.labels.recorded);
  const planned: PackedMount[] = planFolders(stack, model, paths, history, disk);
  const firstUpload = planned.find(({ kind }) => kind !== "bind")?.source;
  const [placements, nodePaths] = await Promise.all([
    firstUpload
      ? packMounts(planned, {
          session,
          stack,
          disk,
          checkoutDeploy,
          queryFiles: (query) => findFiles(session, stack, firstUpload, query),
        })
      : planned,
    findPaths(session, [
      ...planned.flatMap(({ nodePath }) => nodePath ?? []),
      ...devicePathsOf(model),
    ]),
  ]);
  const nodeContext = { stack, running: state.running, found: nodePaths };
  const placed = withCreatedFolders(
    applyPlacements(stack, model, placements, ({ packed }) => packed?.data),
    nodeContext,
  );
  for (const placement of placements.filter(({ source }) => source.mounts.length > 0)) {
    const prefix = `mount ${placement.source.displayPath}`;
    const report = pathReport(placed, placement.nodePath ?? "", nodeContext);
    if (report?.refusal) throw invalidArgument(`${prefix}: ${report.refusal}`);
    note(report ? `${prefix}: ${report.text}` : placementLine(placement));
    for (const text of [placement.note, ...(placement.notes ?? [])])
      if (text) note(`${prefix}: ${text}`);
    for (const text of [placement.warning, report?.warning])
      if (text) session.emit(warning(`${prefix}: ${text}`));
  }
  const secrets = { ...placed.secrets };
  // Large archives are encrypted and stored as images. An empty image ID means that the cluster lacks the archive.
  const large = placements.flatMap(({ source, packed, image: existingImage = "" }) =>
    packed?.encrypted ? { source, existingImage, encrypted: packed.encrypted } : [],
  );
  for (const { source, encrypted, existingImage } of large) {
    let image = existingImage;
    if (image === "")
      note(
        `${dryRun ? "Would send" : "Sending"} ${source.displayPath} (${formatBytes(encrypted.bytes)})`,
      );
    if (image === "" && !dryRun)
      image = await withRetry(session, () => uploadArchive(session, stack, encrypted));
    const name = secretNameOf(stack, source);
    secrets[name] = {
      ...secrets[name],
      labels: { ...secrets[name]?.labels, [archiveLabel]: image },
    };
  }
  return { ...placed, secrets };
}

async function readStackState(
  session: OperationSession,
  stack: string,
): Promise<DeployedStackInfo> {
  const running = (await listStackServices(session, stack)).map(({ Spec }) => Spec);
  // The last deployed spec of each service that has since been removed.
  const earlier: ServiceSpecJson[] = [];
  const lacksSpec = ({ Name }: { Name: string }) =>
    ![...running, ...earlier].some((spec) => spec.Name === Name);
  const releases = await listReleases(session, stack);
  for (const { Number: number, State, Services } of releases) {
    if (State !== "deployed" || !Services.some(lacksSpec)) continue;
    const release = await getRelease(session, stack, number);
    earlier.unshift(...release.Services.filter(lacksSpec).flatMap(({ Spec }) => Spec ?? []));
  }
  const secrets = (await session.client.secrets.list()).map(({ Spec }) => Spec);
  return {
    running,
    earlier,
    last: releases.find(({ Place }) => Place)?.Place,
    secrets,
    volumes: await session.client.clusterVolumes.list(),
  };
}

// Asks which archives the cluster has. Called even without large archives, because the daemon also checks node
// versions.
async function findFiles(
  session: OperationSession,
  stack: string,
  firstUpload: Source,
  body: FilesQueryJson,
): Promise<FilesFoundJson> {
  try {
    const request = () => session.client.stacks.findFiles(stack, body);
    return await withRetry(session, request);
  } catch (cause) {
    if (!(cause instanceof ApiError) || ![400, 404, 409].includes(cause.status)) throw cause;
    const workaround = `${choiceText(firstUpload, "bind")} mounts that path of the nodes instead`;
    throw new Error(`mount ${firstUpload.displayPath}: ${cause.message}; ${workaround}`, {
      cause,
    });
  }
}

async function uploadArchive(
  session: OperationSession,
  stack: string,
  { bytes, chunks }: NonNullable<Packed["encrypted"]>,
): Promise<string> {
  const upload = Readable.from(chunks(), { objectMode: false });
  const response = await session.client.stacks
    .storeFiles(stack, { size: bytes, upload, signal: session.interrupted })
    .catch((error: unknown) => {
      throw isClusterError(upload.errored) ? upload.errored : error;
    });
  return ((await json(response)) as FilesStoredJson).Image;
}
