import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { KeptFiles } from "../../../../gen/skep/KeptFiles.ts";
import type { FileSpec, FileTable } from "../../../../manager/common/file-references.ts";
import { specName } from "../../../../model/object-name.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  type DeployedContent,
  deployedContent,
} from "../../../secrets/manager/deployed-content.ts";
import { checkoutSource, sharedSource } from "../../../secrets/manager/sources.ts";
import type { Content, FileContent } from "./content.ts";

/**
 * Keeps the current content of each secret and config that has not changed at its source. `request` is as the client
 * sent it, because what the leader adds to it comes from no source.
 */
export function withDeployedFiles(
  view: StoreView,
  content: Content,
  request: CreateReleaseRequest,
): Content {
  if (request.isRollback) return content;
  const files = content.files.map((file) => {
    const { table, name } = file;
    const specs: readonly FileSpec[] = request[`${table}s`];
    const sent = specs.find((spec) => specName(spec) === name);
    if (sent === undefined) return file;
    const { verdict, spec, sources } = requestedContent(view, request, table, sent);
    // `skep env` sends only what its change affects, which is a change at the source whatever was deployed last.
    if (request.origin?.inputs?.basedOn) return { table, name, spec: sent, sources };
    return { table, name, spec, sources, isKept: verdict === "stale" };
  });
  return { ...content, files };
}

/** Judges one secret or config of a release's request. */
export function requestedContent(
  view: StoreView,
  { origin, checkoutFacts }: CreateReleaseRequest,
  table: FileTable,
  spec: FileSpec,
): DeployedContent {
  const isPrivate = checkoutFacts?.privateContents.some(
    (content) => content.table === table && content.name === specName(spec),
  );
  const source = isPrivate && origin?.place ? checkoutSource(origin.place) : sharedSource;
  return deployedContent(view, table, spec, source);
}

/** The field of a response that names the kept secrets and configs. */
export function keptFilesOf(files: readonly Pick<FileContent, "table" | "name" | "isKept">[]): {
  readonly keptFiles?: KeptFiles;
} {
  const kept = files.filter(({ isKept }) => isKept);
  const namesIn = (table: FileTable) =>
    kept.flatMap((file) => (file.table === table ? file.name : []));
  if (kept.length === 0) return {};
  return { keptFiles: { secrets: namesIn("secret"), configs: namesIn("config") } };
}
