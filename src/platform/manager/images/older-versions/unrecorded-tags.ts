import type { HeldTag } from "../../../../gen/skep/HeldTag.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import { Holdings } from "../holdings.ts";
import { madeBy, orphan, ownTimeMs, recordOfOriginal, withRecords } from "../new-records.ts";
import type { TagContext } from "../tag-claims.ts";
import { tagsLabel, tagsLabelOf } from "../tag-rights.ts";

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
