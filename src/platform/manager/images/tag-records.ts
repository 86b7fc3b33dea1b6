import type { HeldImage } from "../../../gen/skep/HeldImage.ts";
import type { HeldTag } from "../../../gen/skep/HeldTag.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import type { TagRecord } from "../../../gen/skep/TagRecord.ts";
import type { Reconciler } from "../../../store/reconcile-loop.ts";
import { savedImagesOf } from "../data/repository/image-snapshots.ts";
import { Holdings } from "./holdings.ts";
import { type TagContext, tagsOnNodes } from "./tag-claims.ts";
import { isTrustedNode, tagsLabel, tagsLabelOf } from "./tag-rights.ts";

/** A node's own date that lies further ahead says nothing about the tag's age. */
const clockSkewMsMax = 5 * 60_000;

/**
 * Pure: the node with a description that it has reported. Each tag gets the leader's record, whatever the node has put
 * there. A node's own clock dates only the tags that it brings along when it joins.
 */
export function described(context: TagContext, stored: Node, description: NodeDescription): Node {
  const node = upgraded(context, stored);
  const inventory = node.description?.images;
  const known = new Map(
    inventory?.images.flatMap((image) => image.tags.map((tag) => [keyOf(image, tag), tag.record])),
  );
  return withRecords({ ...node, description }, (image, tag) => {
    const record = known.get(keyOf(image, tag));
    if (record) return record;
    // A copy without an original is the oldest.
    if (tag.kind === "TAG_COPIED")
      return (
        recordOfOriginal(context, node, image, tag) ??
        orphan(0, isRestoredWithTrust(context, image, tag))
      );
    return madeBy(node, inventory ? context.nowMs : ownTimeMs(tag, context.nowMs));
  });
}

/**
 * Pure: gives records to the tags that a leader of an older version has stored. All workers were trusted then, so one
 * that has made tags gets the label that keeps it so.
 */
export function upgraded(context: TagContext, node: Node): Node {
  const old = tagsWithoutRecord(node);
  if (old.length === 0) return node;
  const dated = withRecords(node, (image, tag) => {
    const atMs = ownTimeMs(tag, context.nowMs);
    if (tag.kind !== "TAG_COPIED") return madeBy(node, atMs);
    return {
      ...(recordOfOriginal(context, node, image, tag) ?? orphan(atMs, true)),
      learnedAtMs: atMs,
      wasTrusted: true,
    };
  });
  const isMaker = node.role !== "MANAGER" && old.some(({ kind }) => kind === "TAG_MADE");
  if (!isMaker || node.spec === null || tagsLabelOf(node) !== undefined) return dated;
  const { name = "", labels = {} } = node.spec.annotations ?? {};
  const annotations = { name, labels: { ...labels, [tagsLabel]: "trust" } };
  return { ...dated, spec: { ...node.spec, annotations }, specVersion: null };
}

/** Upgrades all nodes when this version begins to lead, also those that are down. */
export function tagUpgrader(): Reconciler {
  const holdings = new Holdings();
  return {
    name: "tags",
    keysOf: () => [],
    allKeys: (view) =>
      [...view.all("node")]
        .filter((node) => tagsWithoutRecord(node).length > 0)
        .map(({ id }) => id),
    reconcile(view, id, { nowMs }) {
      const node = view.get("node", id);
      const next = node && upgraded({ view, holdings, nowMs }, node);
      return {
        changes: next === undefined || next === node ? [] : [(tx) => tx.update("node", next)],
      };
    },
  };
}

function tagsWithoutRecord({ description }: Node): HeldTag[] {
  return (
    description?.images?.images.flatMap(({ tags }) => tags.filter(({ record }) => !record)) ?? []
  );
}

function withRecords(node: Node, recordOf: (image: HeldImage, tag: HeldTag) => TagRecord): Node {
  const { description } = node;
  if (!description?.images?.images.length) return node;
  const images = description.images.images.map((image) => ({
    ...image,
    tags: image.tags.map((tag) => ({ ...tag, record: recordOf(image, tag) })),
  }));
  return { ...node, description: { ...description, images: { ...description.images, images } } };
}

// The node's date changes whenever it sets the tag again.
function keyOf({ id }: HeldImage, { name, kind, atMs }: HeldTag): string {
  return `${id} ${kind} ${atMs} ${name}`;
}

function madeBy(node: Node, learnedAtMs: number): TagRecord {
  return { learnedAtMs, makerId: node.id, wasTrusted: isTrustedNode(node) };
}

function isRestoredWithTrust({ view }: TagContext, { id }: HeldImage, { name }: HeldTag): boolean {
  return savedImagesOf(view).some((one) => one.id === id && one.tag === name && one.isTrusted);
}

function orphan(learnedAtMs: number, wasTrusted: boolean): TagRecord {
  return { learnedAtMs, makerId: "", wasTrusted };
}

function recordOfOriginal(
  context: TagContext,
  holder: Node,
  { id }: HeldImage,
  { name }: HeldTag,
): TagRecord | undefined {
  const same = tagsOnNodes(context, name).filter(
    ({ node, image, tag }) => node.id !== holder.id && image.id === id && tag.kind !== "TAG_PULLED",
  );
  const original = same.find(({ isTrusted }) => isTrusted) ?? same[0];
  if (original === undefined) return undefined;
  const { node, tag, isTrusted } = original;
  const record = tag.record ?? (tag.kind === "TAG_MADE" ? madeBy(node, 0) : undefined);
  return record && { ...record, wasTrusted: isTrusted };
}

function ownTimeMs({ atMs }: HeldTag, nowMs: number): number {
  return atMs > nowMs + clockSkewMsMax ? 0 : Math.min(atMs, nowMs);
}
