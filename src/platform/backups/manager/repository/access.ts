import type { Cluster } from "../../../../gen/skep/Cluster.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../../../gen/skep/RepositorySpec.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * The location and credentials with which nodes access the backup repository; undefined if none is set. The result only
 * changes when the cluster object does.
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
 * The credentials for the leader's background jobs. Undefined until the first cluster backup has been attempted,
 * because the user is waiting for that: each restic run derives a key, and four at once overload a small host.
 */
export function backgroundAccess(view: StoreView): RepositoryAccess | undefined {
  const { digest, backupError } = view.cluster()?.repository?.status ?? {};
  return digest || backupError ? repositoryAccess(view) : undefined;
}

/** The credentials with the user's own password, which never leaves the managers. */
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
 * The restic host name for this cluster's snapshots, followed by those of the clusters it was restored from. Each
 * restore gets a new name, because a restored cluster keeps its id and the original may still be running.
 */
function backupHosts(cluster: Cluster | undefined): string[] {
  return [...(cluster?.restoreIds ?? []), cluster?.id ?? ""].map((id) => `skep-${id}`);
}
