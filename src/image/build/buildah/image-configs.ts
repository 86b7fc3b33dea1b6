import { ClusterError } from "../../../base/errors.ts";
import type { BuildRequest } from "../../../model/images/build-request.ts";
import type { Platform } from "../../../model/images/image-platform.ts";
import { type HistoryRecord, historyRecords } from "../../history-records.ts";
import type { Image } from "../../image.ts";
import type { Step } from "../dockerfile/plan-stages.ts";
import { asWritten } from "../dockerfile/rewrite.ts";
import { workdirDestination } from "../dockerfile/workdir-steps.ts";
import { renewalLabel } from "../renewals.ts";

/** All ports of TCP and UDP. An image with more is refused. */
const portsMax = 2 * 65_536;
const baseMarker = "skep-base ";

export interface ResultSettings extends Pick<BuildRequest, "tags" | "labels"> {
  readonly platform: Platform;
  /** The steps that buildah did not get. */
  readonly last: readonly Step[];
}

interface ConfigDocument extends Platform {
  readonly config?: {
    readonly Labels?: Readonly<Record<string, string>> | null;
    readonly OnBuild?: unknown;
    readonly WorkingDir?: string;
    readonly ExposedPorts?: object | null;
  };
  readonly history?: readonly HistoryRecord[];
}

/** Pure: the instructions that an image has declared with ONBUILD. */
export function triggersOfImage({ rawConfig }: Pick<Image, "rawConfig">): string[] {
  const triggers = (rawConfig as ConfigDocument).config?.OnBuild;
  return Array.isArray(triggers) ? triggers.map(String) : [];
}

/** Pure: the configuration of a base image for buildah, which needs exactly one dated history entry for each layer. */
export function baseConfig(
  image: Pick<Image, "id" | "rawConfig" | "layers" | "created">,
  diffIds: readonly string[],
): string {
  const created = image.created || new Date(0).toISOString();
  let layerCount = 0;
  const history = historyRecords(image).map((record) => {
    if (record.empty_layer !== true) layerCount += 1;
    const surplus = layerCount > diffIds.length ? { empty_layer: true } : {};
    return { ...record, created: record.created ?? created, ...surplus };
  });
  // Buildah's cache compares only layers and history, in which images with different settings can be the same.
  history.push({ created, created_by: `${baseMarker}${image.id}`, empty_layer: true });
  const rootfs = { type: "layers", diff_ids: diffIds };
  const document = image.rawConfig as ConfigDocument;
  // The triggers are steps of the Dockerfile by now. Buildah reads keys in any case.
  const config = Object.fromEntries(
    Object.entries(document.config ?? {}).filter(([key]) => key.toLowerCase() !== "onbuild"),
  );
  const others = Object.entries(document).filter(([key]) => key.toLowerCase() !== "config");
  return JSON.stringify({ ...Object.fromEntries(others), config, created, history, rootfs });
}

/** Pure: buildah's configuration of a result, with the real layers and with the steps as the Dockerfile has them. */
export function resultConfig(configText: string, diffIds: readonly string[]): string {
  const document = JSON.parse(configText) as ConfigDocument;
  const history: HistoryRecord[] = [];
  for (const { created_by: step = "", comment = "", ...rest } of document.history ?? []) {
    if (step.startsWith(baseMarker) || step.includes(`LABEL ${renewalLabel}=`)) continue;
    const isWorkdirLayer = step.trimEnd().endsWith(` in ${workdirDestination}`);
    const written = isWorkdirLayer ? (history.pop()?.created_by ?? "") : asWritten(step);
    const ownComment = comment.replace(/FROM \S*[0-9a-f]{12}\S*$/, "");
    history.push({ ...rest, created_by: written, ...(ownComment && { comment: ownComment }) });
  }
  const rootfs = { type: "layers", diff_ids: diffIds };
  const ports = singlePorts(Object.keys(document.config?.ExposedPorts ?? {}));
  const ExposedPorts =
    ports.length === 0 ? undefined : Object.fromEntries(ports.map((port) => [port, {}]));
  // Buildah 1.39 gives an image from scratch the working directory "/".
  const mayHaveWorkdir = document.history?.some(
    ({ created_by: step = "" }) => step.startsWith(baseMarker) || /WORKDIR/i.test(step),
  );
  const WorkingDir = mayHaveWorkdir ? document.config?.WorkingDir?.replace(/(?<=.)\/+$/, "") : "";
  const { [renewalLabel]: renewal, ...Labels } = document.config?.Labels ?? {};
  const config = { ...document.config, ExposedPorts, WorkingDir, ...(renewal && { Labels }) };
  // The parent is an image that only buildah has.
  return JSON.stringify({ ...document, parent: undefined, config, history, rootfs });
}

/**
 * Pure: adds labels and platform. Labels are not left to buildah, so that its cache is the same with any of them.
 * Neither is the platform, because a step from its cache brings along the platform of an earlier build.
 */
export function withSettings(
  configText: string,
  { labels, platform }: Omit<ResultSettings, "last">,
): string {
  const document = JSON.parse(configText) as ConfigDocument;
  const { architecture, variant } = platform;
  const isRight = document.architecture === architecture && document.variant === variant;
  if (isRight && Object.keys(labels).length === 0) return configText;
  const config = { ...document.config, Labels: { ...document.config?.Labels, ...labels } };
  return JSON.stringify({ ...document, architecture, variant, config });
}

// Buildah keeps a range such as "8000-8002/tcp" as it was written.
function singlePorts(exposed: readonly string[]): string[] {
  let count = 0;
  return exposed.flatMap((text) => {
    const [, first, last = first, protocol] =
      /(?:^|:)(\d+)(?:-(\d+))?\/(\w+)$/.exec(text.toLowerCase()) ?? [];
    if (first === undefined) return text;
    const length = Number(last) - Number(first) + 1;
    count += length;
    if (length < 1 || Number(last) > 65_535 || count > portsMax) {
      throw new ClusterError(
        "INVALID_ARGUMENT",
        `EXPOSE ${text}: invalid range of ports, or too many ports`,
      );
    }
    return Array.from({ length }, (_, index) => `${Number(first) + index}/${protocol}`);
  });
}
