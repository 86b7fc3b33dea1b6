import { isDeepStrictEqual } from "node:util";
import type { RepositoryAccess } from "../../gen/skep/RepositoryAccess.ts";
import { toDuration } from "../../model/time.ts";
import { ownerAccess } from "../../platform/backups/manager/repository/access.ts";
import { passwordOf } from "../../platform/backups/manager/repository/passwords.ts";
import { secretFields, secretKinds } from "../../platform/backups/manager/repository/spec.ts";
import { swarmIntervalMs } from "../../platform/backups/model/swarm-interval.ts";
import { type SetDeps, setRepository } from "./set-repository.ts";

/**
 * Switches a restored swarm to the repository location and credentials that were used for the restore, since the old
 * ones may be gone with the old hosts. Each credential that differs is stored as a new secret.
 */
export async function adoptAccess(
  access: RepositoryAccess,
  nodeId: string,
  signal: AbortSignal,
  deps: SetDeps,
): Promise<void> {
  const { store, control } = deps.manager;
  const stored = store.view().cluster()?.repository;
  if (!stored?.spec) return;
  const old = ownerAccess(store.view(), stored.spec);
  const { location, s3Region, sftpHostKeys } = access;
  const spec = { ...stored.spec, location, s3Region, sftpHostKeys };
  for (const kind of secretKinds) {
    const data = access[kind];
    if (passwordOf(data).equals(passwordOf(old[kind]))) continue;
    // An empty credential needs no secret. The new node's ID keeps the name distinct from those of earlier restores.
    const name = data.length === 0 ? "" : `repository-${kind.toLowerCase()}-${nodeId.slice(0, 8)}`;
    if (name !== "") await control.createSecret({ spec: { annotations: { name }, data } });
    spec[secretFields[kind]] = name;
  }
  const isUnchanged =
    isDeepStrictEqual(spec, { ...stored.spec }) && access.repositoryId === stored.id;
  if (isUnchanged) return;
  await setRepository(
    { ...spec, clusterInterval: toDuration(swarmIntervalMs(stored.spec)) },
    signal,
    deps,
  );
}
