import type { HeldTag } from "../../gen/skep/HeldTag.ts";
import { imageKey } from "../../model/images/image-key.ts";
import type { StoreView } from "../../store/store-view.ts";
import type { Holding, Holdings } from "./holdings.ts";

/** With the value "ignore", this node label keeps the node's tags from meaning anything to the cluster. */
const tagsLabel = "skep.image-tags";
/** A tag that is dated further ahead counts as the oldest, because it would outrank every later build. */
const clockSkewMsMax = 5 * 60_000;

/** What the meaning of a tag depends on. */
export interface TagContext {
  readonly view: Pick<StoreView, "all">;
  readonly holdings: Holdings;
  readonly nowMs: number;
}

/** A node's statement that a tag means one of its images. */
export interface TagClaim extends Holding {
  readonly tag: HeldTag;
  /** What services are pinned to: the digest of a pushed image, so that its registry can stand in, or else the id. */
  readonly digest: string;
}

/**
 * Pure: the valid claims that `name` was made in the cluster, newest first. There are none when the tag belongs to a
 * registry. Only a manager can redefine a tag that a manager has pulled, or an official image that a service runs.
 */
export function tagClaims(context: TagContext, name: string): TagClaim[] {
  const all = tagsOnNodes(context, name);
  const ofManagers = all.filter(isManagersOwn);
  const pulled = ofManagers.findIndex(({ tag }) => tag.kind === "TAG_PULLED");
  if (pulled >= 0) return ofManagers.slice(0, pulled);
  const made = all.filter(({ tag }) => tag.kind !== "TAG_PULLED");
  return made.length > ofManagers.length && runsOfficialImage(context, name) ? ofManagers : made;
}

/** Pure: what each node has under a tag, newest first. */
export function tagsOnNodes({ view, holdings, nowMs }: TagContext, name: string): TagClaim[] {
  const timeOf = ({ tag }: TagClaim): number => (tag.atMs > nowMs + clockSkewMsMax ? -1 : tag.atMs);
  return holdings
    .find(view.all("node"), name)
    .filter(({ node }) => node.spec?.annotations?.labels[tagsLabel] !== "ignore")
    .flatMap(({ node, image }) => {
      const tag = image.tags.find((one) => one.name === name);
      return tag === undefined ? [] : [{ node, image, tag, digest: tag.digest || image.id }];
    })
    .sort(
      (a, b) =>
        timeOf(b) - timeOf(a) ||
        Number(b.tag.kind === "TAG_MADE") - Number(a.tag.kind === "TAG_MADE") ||
        a.node.id.localeCompare(b.node.id),
    );
}

/** Whether a manager has pulled or made the tag itself. */
export function isManagersOwn({ node, tag }: TagClaim): boolean {
  return node.role === "MANAGER" && tag.kind !== "TAG_COPIED";
}

// Names without a slash are Docker Hub's official images. Users cannot push there, so a registry's digest under such
// a name is not an earlier build of theirs.
function runsOfficialImage({ view, holdings }: TagContext, name: string): boolean {
  if (name.includes("/")) return false;
  return [...view.all("service")].some(({ spec, pendingDelete }) => {
    const { tag, digest } = imageKey(spec?.task?.container?.image ?? "");
    if (pendingDelete || tag !== name) return false;
    return holdings.find(view.all("node"), digest).some(({ image }) => image.id !== digest);
  });
}
