import { fewNames } from "../../../../base/lists.ts";
import type { ImageRisk } from "../../../../gen/skep/ImageRisk.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { imageKey } from "../../../../model/images/image-key.ts";
import { imagesOfSpec } from "../../../../model/images/spec-images.ts";
import { archiveImagesOfTask } from "../../../../model/project-files.ts";
import { hostnameOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  architectureOf,
  ClusterImageInventory,
  type ImageOnNode,
  inventoryNameOf,
} from "../../../images/manager/image-inventory.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import { clusterOnlyImages } from "../../../images/manager/second-copies.ts";
import { addHostCommand, serviceDisplayName } from "./remedy-text.ts";

/** An image of which one node has the only copy. */
interface LastCopy extends ImageOnNode {
  readonly reference: string;
  readonly services: string[];
  /** The image exists only in the cluster, not in a registry. */
  readonly isClusterOnly: boolean;
  /** A node that could have a second copy. */
  readonly spare: Node | undefined;
}

/** Finds the service images and mounted files that exist on only one node, keyed by that node's id. */
export function* imageRisks(
  view: StoreView,
  nowMs: number,
  ofServices: Iterable<Service> = view.all("service"),
): Generator<void, Map<string, ImageRisk[]>> {
  const imageInventory = new ClusterImageInventory();
  const nodes = [...view.all("node")].filter((node) => !isDown(node));
  const risks = new Map<string, ImageRisk[]>();
  for (const [reference, services] of yield* servicesByImage(view, ofServices)) {
    const clusterOnlyIds = clusterOnlyImages({ view, imageInventory, nowMs }, reference).map(
      ({ image }) => image.id,
    );
    const isClusterOnly = clusterOnlyIds.length > 0;
    const names = isClusterOnly ? clusterOnlyIds : [inventoryNameOf(reference)];
    const copies = names.flatMap((name) => imageInventory.find(nodes, name));
    for (const { node, image } of copies) {
      const hasSecondCopy = copies.some(
        (other) => other.node !== node && other.image.architecture === image.architecture,
      );
      if (hasSecondCopy) continue;
      const suitsAnyNode = image.architecture === "";
      const spare = nodes.find(
        (other) => other !== node && (suitsAnyNode || architectureOf(other) === image.architecture),
      );
      // The nodes that remain have the image for their own architecture.
      if (spare === undefined && copies.length > 1) continue;
      const risk = describe(view, {
        node,
        image,
        reference,
        services,
        isClusterOnly,
        spare,
      });
      risks.set(node.id, [...(risks.get(node.id) ?? []), risk]);
    }
    yield;
  }
  return risks;
}

function* servicesByImage(
  view: StoreView,
  services: Iterable<Service>,
): Generator<void, Map<string, string[]>> {
  const users = new Map<string, string[]>();
  for (const service of services) {
    const task = service.pendingDelete ? undefined : service.spec?.task;
    for (const reference of new Set([...imagesOfSpec(task), ...archiveImagesOfTask(view, task)])) {
      const names = users.get(reference) ?? [];
      names.push(serviceDisplayName(service));
      users.set(reference, names);
    }
    yield;
  }
  return users;
}

function describe(view: StoreView, copy: LastCopy): ImageRisk {
  const { image, reference, services, isClusterOnly } = copy;
  const isSaved =
    Boolean(view.cluster()?.repository) &&
    savedImagesOf(view).some(
      ({ id, state, readError }) => id === image.id && state === "IMAGE_SAVED" && readError === "",
    );
  const clusterOnlyText = isSaved
    ? "must come from the repository of backups"
    : "cannot be had any more";
  // Without a tag, show the reference with its digest shortened to 12 digits.
  const name = imageKey(reference).tag || reference.replace(/(sha256:[\da-f]{12})[\da-f]+$/, "$1");
  const text = `image ${name} of ${fewNames(services)} is on no other host, and ${isClusterOnly ? clusterOnlyText : "depends on its registry"}`;
  return {
    risk: { text, remedy: remedyOf(copy) },
    image: reference,
    services,
    hasSource: isSaved || !isClusterOnly,
  };
}

function remedyOf({ node, image, reference, isClusterOnly, spare }: LastCopy): string {
  if (spare === undefined)
    return `add a host with the same architecture, which gets a copy: ${addHostCommand}`;
  const [sourceCli, destinationCli] = [node, spare].map(
    (host) => `skep -H ssh://${hostnameOf(host)}`,
  );
  const commands = isClusterOnly
    ? `"${sourceCli} save -o image.tar ${image.id}", then "${destinationCli} load -i image.tar"`
    : `"${destinationCli} pull ${reference}"`;
  return `if no second copy appears within minutes, run ${commands}`;
}
