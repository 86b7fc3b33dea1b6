import { ClusterError, isClusterError } from "../../base/errors.ts";
import { digestOf, type ManifestBytes, manifestMediaTypes } from "../manifest.ts";
import { familiarName, isDigest } from "../reference.ts";
import type { KnownManifests } from "./known-manifests.ts";
import { checkClaimedDigest, type RegistryClient } from "./registry-client.ts";

// Docker Hub counts each GET of a manifest against a quota, and no HEAD. So a known manifest is not fetched again.

/** The manifest or index that the client's reference currently stands for. Throws the errors of `RegistryClient`. */
export async function fetchManifest(
  client: RegistryClient,
  known: KnownManifests,
): Promise<ManifestBytes> {
  const version = client.reference.digest ?? client.reference.tag ?? "latest";
  let lastMethod: "HEAD" | "GET" = "HEAD";
  const fetch = async (): Promise<ManifestBytes> => {
    lastMethod = "HEAD";
    const digest = await currentDigest(client, version);
    lastMethod = "GET";
    return (digest && (await known.find(digest))) || known.add(await get(client, version));
  };
  if (client.isMirror) return await fetch();
  try {
    return await client.retry(fetch);
  } catch (error) {
    // The answer to HEAD has no room for the registry's message.
    if (lastMethod === "HEAD" && statusOf(error) !== undefined) return await get(client, version);
    throw error;
  }
}

/** The manifest that an index of the registry has named. */
export async function fetchListedManifest(
  client: RegistryClient,
  digest: string,
  known: KnownManifests,
): Promise<ManifestBytes> {
  return (await known.find(digest)) ?? known.add(await client.retry(() => get(client, digest)));
}

// Undefined when a GET has to tell, because not all servers know HEAD or name the digest.
async function currentDigest(client: RegistryClient, version: string): Promise<string | undefined> {
  try {
    const { headers } = (await send(client, "HEAD", version)).resume();
    const digest = isDigest(version) ? version : String(headers["docker-content-digest"]);
    return isDigest(digest) ? digest : undefined;
  } catch (error) {
    if (!isClusterError(error) || "retryAfterMs" in error.details) throw error;
    if ([undefined, "429", "503"].includes(statusOf(error))) throw error;
    return undefined;
  }
}

async function get(client: RegistryClient, version: string): Promise<ManifestBytes> {
  const subject = subjectOf(client, version);
  const response = await send(client, "GET", version);
  const bytes = await client.read(response);
  const digest = digestOf(bytes);
  if (isDigest(version) && digest !== version) {
    throw new ClusterError("DATA_LOSS", `the ${subject} is damaged: its digest is ${digest}`);
  }
  const mediaType = response.headers["content-type"] ?? "";
  // The digest of a schema 1 manifest leaves out its signature. The parser refuses those with a better message.
  if (!mediaType.includes("prettyjws")) checkClaimedDigest(response, subject, digest);
  return { bytes, digest, mediaType };
}

function send(client: RegistryClient, method: "HEAD" | "GET", version: string) {
  return client.request(subjectOf(client, version), {
    method,
    path: `${client.reference.repository}/manifests/${version}`,
    headers: { accept: manifestMediaTypes.join(", ") },
  });
}

function subjectOf({ reference }: RegistryClient, version: string): string {
  return `manifest for ${familiarName(reference)}${isDigest(version) ? "@" : ":"}${version}`;
}

function statusOf(error: unknown): string | undefined {
  return isClusterError(error) ? error.details["registryStatus"] : undefined;
}
