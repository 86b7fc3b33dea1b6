import { folderLabelsIn } from "../../../api/syntax/project-files/marks.ts";
import { buildFilesName } from "../../../api/syntax/project-files/path-names.ts";
import type { FileSource } from "../../../gen/skep/FileSource.ts";
import type { FileObject, FileSpec, FileTable } from "../../../manager/common/file-references.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { inferSources } from "./migrations/infer-sources.ts";
import { digestOf, judgeContent, sharedSource, type Verdict, withSource } from "./sources.ts";

/** What a deploy stores for a secret or config. */
export interface DeployedContent {
  readonly verdict: Verdict;
  /** The deploy's spec, with the current data if its own is stale. */
  readonly spec: FileSpec;
  /** The sources after this deploy. */
  readonly sources: readonly FileSource[];
}

/** Every deploy of a secret or config, by whichever client, stores what this returns. */
export function deployedContent(
  view: StoreView,
  table: FileTable,
  spec: FileSpec,
  source = sharedSource,
): DeployedContent {
  // The client has merged an archive of project files with the stored one, file by file.
  if (isArchive(spec)) return { verdict: "changed", spec, sources: [] };
  const current = view.byName(table, specName(spec));
  const data = current?.spec?.data;
  const sources = current ? sourcesOf(view, table, current) : [];
  const sent = { name: source, digest: digestOf(spec.data) };
  const verdict = judgeContent(sources, sent, data && digestOf(data));
  // An outdated copy may be the project's example, whose next edit is for development.
  const isStranger =
    verdict === "stale" && source !== sharedSource && !sources.some(({ name }) => name === source);
  return {
    verdict,
    spec: verdict === "stale" && data ? { ...spec, data } : spec,
    sources: isStranger ? sources : withSource(sources, sent),
  };
}

/** What each source has last deployed, as far as this version knows. Empty for an object that no deploy writes. */
export function sourcesOf(view: StoreView, table: FileTable, version: FileObject): FileSource[] {
  if (version.sources) return version.sources.items;
  const { spec } = version;
  return !spec || stackOfSpec(spec) === "" || isArchive(spec)
    ? []
    : inferSources(view, table, version);
}

function isArchive(spec: FileSpec): boolean {
  return (
    folderLabelsIn(spec.annotations?.labels).folder !== undefined ||
    specName(spec) === buildFilesName(stackOfSpec(spec))
  );
}
