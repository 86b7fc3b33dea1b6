import type { FileSource } from "../../../../gen/skep/FileSource.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import {
  type FileObject,
  type FileTable,
  versionsOf,
} from "../../../../manager/common/file-references.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { hasSucceeded, releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  checkoutSource,
  checkoutSourceNamed,
  digestOf,
  sharedSource,
  withReplaced,
  withSource,
} from "../sources.ts";

/**
 * The sources of a version that has no record of them: one that 0.8.0 stored, or that a client created by itself, as
 * `stack deploy` does.
 */
export function inferSources(view: StoreView, table: FileTable, current: FileObject): FileSource[] {
  const sources = releasedSources(view, table, current);
  if (sources.length > 0) return sources;
  // Nothing says who sent these, or whether `secret update` replaced them. A secret only moves forward, whereas the
  // earlier content of a config may well come back with a reverted commit.
  const versions = table === "secret" ? versionsOf(view, table, nameOf(current)) : [current];
  return versions.flatMap(({ spec }) => (spec ? { name: "", digest: digestOf(spec.data) } : []));
}

// Replays the releases that brought a version.
function releasedSources(view: StoreView, table: FileTable, current: FileObject): FileSource[] {
  const name = nameOf(current);
  const releases = releasesOf(view, stackOfSpec(current.spec)).filter(hasSucceeded).toReversed();
  let sources: FileSource[] = [];
  let previousId = "";
  for (const release of releases) {
    const file = release.files.find((other) => other.table === table && other.name === name);
    const data = file && view.get(table, file.id)?.spec?.data;
    if (!data || (file.id === previousId && file.outcome === "unchanged")) continue;
    // A release that lacked the file took over the version of a manual update.
    const changes = release.byHand?.changes ?? [];
    if (changes.some((change) => change.isCarried && change.name === name)) continue;
    const replaced = view.get(table, previousId)?.spec?.data;
    if (replaced) sources = withReplaced(sources, digestOf(replaced));
    previousId = file.id;
    const digest = digestOf(data);
    const senders =
      release.rollbackTo > 0
        ? sources.flatMap((source) => source.name || [])
        : sendersOf(release, file);
    for (const sender of [...senders, sharedSource])
      sources = withSource(sources, { name: sender, digest });
  }
  return sources;
}

function sendersOf({ origin }: Release, { id, outcome }: Release["files"][number]): string[] {
  if (!origin?.place) return [];
  const recorded = outcome === "unchanged" && origin.place.checkout?.senders[id];
  if (recorded) return [checkoutSourceNamed(recorded)];
  // A release of `skep env` names the checkout of the release before it.
  return origin.inputs?.basedOn ? [] : [checkoutSource(origin.place)];
}
