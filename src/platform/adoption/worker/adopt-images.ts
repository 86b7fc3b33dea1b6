import { must } from "../../../base/assert.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { ImageStore } from "../../../image/image-store.ts";
import { familiarDigest, familiarTag, isDigest, parseReference } from "../../../image/reference.ts";
import type { DockerContainer, DockerEngine } from "./docker-engine.ts";
import { isLive, swarmServiceLabel } from "./project.ts";

/** Copies the containers' images from Docker into this node's image store. Skips finished swarm tasks. */
export async function adoptImages(
  containers: readonly DockerContainer[],
  docker: DockerEngine,
  images: ImageStore,
): Promise<AdoptionItem[]> {
  const current = containers.filter(
    (container) => isLive(container) || !container.Labels?.[swarmServiceLabel],
  );
  const items: AdoptionItem[] = [];
  const byImage = new Map(
    current.map((container) => [container.Image + container.ImageID, container]),
  );
  for (const container of byImage.values()) {
    const item = { kind: "image", name: withoutDigest(container.Image) };
    const result = await adoptImage(container, docker, images).catch((error: unknown) => ({
      outcome: "failed",
      detail: errorMessage(error),
    }));
    items.push({ ...item, ...result });
  }
  return items;
}

function withoutDigest(reference: string): string {
  return reference.replace(/@.*/, "");
}

async function adoptImage(
  { Id, ImageID: id, Image }: DockerContainer,
  docker: DockerEngine,
  images: ImageStore,
): Promise<Pick<AdoptionItem, "outcome" | "detail">> {
  // Docker lists an id if the name has moved to another image. The container's config still has the name.
  const name = isDigest(Image)
    ? (await docker.json<{ Config: { Image: string } }>(`/containers/${Id}/json`)).Config.Image
    : Image;
  // Swarm pins images as "name:tag@digest", so a name with a digest can still have a tag.
  const isPinnedWithoutTag = name.includes("@") && !/:[^:/]+@/.test(name);
  const isTagged = !isDigest(name) && !isPinnedWithoutTag;
  const tag = isTagged ? familiarTag(parseReference(withoutDigest(name))) : undefined;
  const dockerImage = await docker.json<{
    RepoDigests?: string[] | null;
    RootFS: { Layers?: string[] };
  }>(`/images/${id}/json`);
  const localImage = images.find(tag ?? id);
  if (localImage !== undefined) {
    // Compare layers rather than ids: with the containerd image store, Docker's image id is not the config digest.
    const layers = images.storedImages().find((image) => image.id === localImage.id)?.layers ?? [];
    const isSame = layers.map(({ diffId }) => diffId).join() === dockerImage.RootFS.Layers?.join();
    if (isSame) return { outcome: "present", detail: "" };
    return { outcome: "warning", detail: "the node has another image of that name, and keeps it" };
  }
  // An image exported by id carries no names, so they are added below.
  const loaded =
    images.find(id) ?? (await images.load(await docker.stream(`/images/${id}/get`)))[0];
  // Repo digests mark the image as pulled, so that its tag keeps tracking the registry.
  const digests = (dockerImage.RepoDigests ?? []).flatMap((text) => {
    const reference = parseReference(text);
    return reference.digest === undefined ? [] : familiarDigest(reference, reference.digest);
  });
  await images.lease(async () => {
    const stored = images.storedImages().find((image) => image.id === loaded?.id);
    await images.add({ ...must(stored, "the loaded image"), tags: tag ? [tag] : [], digests });
  });
  return { outcome: "copied", detail: "" };
}
