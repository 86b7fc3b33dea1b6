import type { Cluster } from "../../../../gen/skep/Cluster.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../../../gen/skep/RepositorySpec.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: the access that nodes get to the cluster's repository; undefined if none is set. It changes only with the
 * cluster object.
 */
export function repositoryAccess(view: StoreView): RepositoryAccess | undefined {
  const repository = view.cluster()?.repository;
  if (!repository?.spec) return undefined;
  return {
    ...ownerAccess(view, repository.spec),
    repositoryId: repository.id,
    password: Buffer.from(repository.nodePassword),
    keyId: repository.nodeKeyId,
  };
}

/**
 * Pure: the access for the leader's work in the background. That work begins after the first attempt to back up the
 * swarm, for which the user waits: each run of restic derives a key, and four at once starve a small host.
 */
export function backgroundAccess(view: StoreView): RepositoryAccess | undefined {
  const { digest, backupError } = view.cluster()?.repository?.status ?? {};
  return digest || backupError ? repositoryAccess(view) : undefined;
}

/** Pure: the access with the user's own password, which stays on managers. */
export function ownerAccess(view: StoreView, spec: RepositorySpec): RepositoryAccess {
  const dataOf = (name: string): Buffer =>
    (name === "" ? undefined : view.byName("secret", name)?.spec?.data) ?? Buffer.alloc(0);
  const [host = "", ...earlierHosts] = backupHosts(view.cluster());
  return {
    location: spec.location,
    repositoryId: "",
    password: dataOf(spec.passwordSecret),
    keyId: "",
    s3AccessKey: dataOf(spec.s3AccessKeySecret),
    s3SecretKey: dataOf(spec.s3SecretKeySecret),
    s3Region: spec.s3Region,
    s3Ca: dataOf(spec.s3CaSecret),
    sftpKey: dataOf(spec.sftpKeySecret),
    sftpHostKeys: spec.sftpHostKeys,
    host,
    earlierHosts,
  };
}

/**
 * restic's "host" of this cluster's snapshots, then those of the clusters from which it was restored. A restored
 * cluster keeps its id, and the original may still be running, so each restore begins a new host.
 */
function backupHosts(cluster: Cluster | undefined): string[] {
  return [...(cluster?.restoreIds ?? []), cluster?.id ?? ""].map((id) => `skep-${id}`);
}
