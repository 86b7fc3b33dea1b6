import type { BuildRequest } from "../../../model/images/build-request.ts";
import type { Platform } from "../../../model/images/image-platform.ts";
import { type HistoryRecord, historyRecords } from "../../history-records.ts";
import type { Image } from "../../image.ts";
import { asWritten } from "../dockerfile/rewrite.ts";
import { workdirDestination } from "../dockerfile/workdir-steps.ts";

export interface ResultSettings extends Pick<BuildRequest, "tags" | "labels"> {
  readonly platform: Platform;
}

interface ConfigDocument extends Platform {
  readonly config?: { readonly Labels?: Readonly<Record<string, string>> | null };
  readonly history?: readonly HistoryRecord[];
}

/** Pure: the configuration of a base image for buildah, which needs exactly one dated history entry for each layer. */
export function baseConfig(
  image: Pick<Image, "rawConfig" | "layers" | "created">,
  diffIds: readonly string[],
): string {
  const created = image.created || new Date(0).toISOString();
  let layerCount = 0;
  const history = historyRecords(image).map((record) => {
    if (record.empty_layer !== true) layerCount += 1;
    const surplus = layerCount > diffIds.length ? { empty_layer: true } : {};
    return { ...record, created: record.created ?? created, ...surplus };
  });
  const rootfs = { type: "layers", diff_ids: diffIds };
  return JSON.stringify({ ...(image.rawConfig as ConfigDocument), created, history, rootfs });
}

/** Pure: buildah's configuration of a result, with the real layers and with the steps as the Dockerfile has them. */
export function resultConfig(configText: string, diffIds: readonly string[]): string {
  const document = JSON.parse(configText) as ConfigDocument;
  const history: HistoryRecord[] = [];
  for (const { created_by: step = "", comment = "", ...rest } of document.history ?? []) {
    const isWorkdirLayer = step.trimEnd().endsWith(` in ${workdirDestination}`);
    const written = isWorkdirLayer ? (history.pop()?.created_by ?? "") : asWritten(step);
    const ownComment = comment.replace(/FROM \S*[0-9a-f]{12}\S*$/, "");
    history.push({ ...rest, created_by: written, ...(ownComment && { comment: ownComment }) });
  }
  const rootfs = { type: "layers", diff_ids: diffIds };
  // The parent is an image that only buildah has.
  return JSON.stringify({ ...document, parent: undefined, history, rootfs });
}

/**
 * Pure: adds labels and platform. Labels are not left to buildah, so that its cache is the same with any of them.
 * Neither is the platform, because a step from its cache brings along the platform of an earlier build.
 */
export function withSettings(configText: string, { labels, platform }: ResultSettings): string {
  const document = JSON.parse(configText) as ConfigDocument;
  const { architecture, variant } = platform;
  const isRight = document.architecture === architecture && document.variant === variant;
  if (isRight && Object.keys(labels).length === 0) return configText;
  const config = { ...document.config, Labels: { ...document.config?.Labels, ...labels } };
  return JSON.stringify({ ...document, architecture, variant, config });
}
