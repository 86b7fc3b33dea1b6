import type { HeldTag } from "../../../../gen/skep/HeldTag.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { ClusterImageInventory } from "../image-inventory.ts";
import {
  recordCreatedBy,
  recordOfOriginal,
  recordWithoutCreator,
  reportedTagTimeMs,
  withTagRecords,
} from "../new-records.ts";
import type { TagContext } from "../tag-claims.ts";
import { tagsLabel, tagsLabelOf } from "../tag-rights.ts";

/** The writes that give the tags of all nodes their records, also those of nodes that are down. */
export function tagRecordMigrations(view: StoreView, nowMs: number): ((tx: Transaction) => void)[] {
  const imageInventory = new ClusterImageInventory();
  const nodes = [...view.all("node")].filter((node) => tagsWithoutRecord(node).length > 0);
  return nodes.map(({ id }) => (tx) => {
    const node = tx.get("node", id);
    if (node) tx.update("node", migrateTagRecords({ view: tx, imageInventory, nowMs }, node));
  });
}

/**
 * Adds provenance records to the image tags that were stored without them. The versions that stored those trusted all
 * workers, so a worker that has created tags is labelled as trusted.
 */
export function migrateTagRecords(context: TagContext, node: Node): Node {
  const old = tagsWithoutRecord(node);
  if (old.length === 0) return node;
  const migrated = withTagRecords(node, (image, tag) => {
    const atMs = reportedTagTimeMs(tag, context.nowMs);
    if (tag.kind !== "TAG_COPIED") return recordCreatedBy(node, atMs);
    return {
      ...(recordOfOriginal(context, node, image, tag) ?? recordWithoutCreator(atMs, true)),
      learnedAtMs: atMs,
      wasTrusted: true,
    };
  });
  const isBuildingWorker = node.role !== "MANAGER" && old.some(({ kind }) => kind === "TAG_MADE");
  if (!isBuildingWorker || node.spec === null || tagsLabelOf(node) !== undefined) return migrated;
  const { name = "", labels = {} } = node.spec.annotations ?? {};
  const annotations = { name, labels: { ...labels, [tagsLabel]: "trust" } };
  return { ...migrated, spec: { ...node.spec, annotations }, specVersion: null };
}

function tagsWithoutRecord({ description }: Node): HeldTag[] {
  return (
    description?.images?.images.flatMap(({ tags }) => tags.filter(({ record }) => !record)) ?? []
  );
}
