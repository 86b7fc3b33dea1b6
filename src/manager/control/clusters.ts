import { ClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import { newJoinToken } from "../../ca/join-token.ts";
import { newUnlockKey } from "../../ca/unlock-key.ts";
import { readCertificate } from "../../ca/x509/certificate.ts";
import { issuerInfo, signingRootOf } from "../../ca/x509/trust.ts";
import type { Acme } from "../../gen/skep/Acme.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { NodeTlsInfo } from "../../gen/skep/NodeTlsInfo.ts";
import type { UpdateClusterRequest } from "../../gen/skep/UpdateClusterRequest.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import { withPreservedSettings } from "../../model/preserved-settings.ts";
import { validateClusterSpec } from "../../model/validate/cluster.ts";
import { updateRoot } from "../ca/ca-update.ts";
import { checkVersion, required } from "../common/resolve.ts";
import { applySwarmEncryption } from "../encryption/switch-encryption.ts";
import { preflightTunnel } from "../encryption/tunnel-preflight.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";

const noBytes = Buffer.alloc(0);

/** Control methods for the cluster object. */
export function clusterMethods(deps: ControlDeps) {
  const { store, readBarrier, random, clock } = deps;
  return {
    async getCluster(_request) {
      await readBarrier();
      const view = store.view();
      const cluster = requireCluster(view.cluster());
      return {
        cluster: withoutKeys(cluster),
        appliedIndex: view.index,
        wantedTlsInfo: desiredTlsInfo(cluster),
      };
    },
    async updateCluster(request) {
      const requested = required(request.spec, "the cluster's spec");
      validateClusterSpec(requested);
      if (encryptsAll(requested))
        await preflightTunnel(store.view().all("network"), "the swarm", deps);
      await store.update((tx) => {
        const cluster = requireCluster(tx.cluster());
        if (request.clusterId !== "" && request.clusterId !== cluster.id) {
          throw new ClusterError("NOT_FOUND", `cluster ${request.clusterId} not found`);
        }
        checkVersion(cluster, request.version);
        const spec = withPreservedSettings(requested, cluster.spec);
        // If encryption was merely carried over from the stored spec, the tunnel preflight above has not run.
        const isEncryptionCarriedOver = !encryptsAll(requested) && encryptsAll(spec);
        if (!isEncryptionCarriedOver) applySwarmEncryption(tx, spec);
        const root = updateRoot(cluster, spec, clock.now());
        tx.update("cluster", {
          ...cluster,
          spec: root.spec,
          rootCa: rotateTokens(root, request, random),
          unlockKey: unlockKeyOf(cluster, spec, request.rotateUnlockKey, random),
          specVersion: null, // The store fills in the version of this write.
        });
      });
      return { cluster: withoutKeys(requireCluster(store.view().cluster())) };
    },
  } satisfies Partial<ControlMethods>;
}

/** Removes private keys and the unlock key, which responses must not contain. */
export function withoutKeys(cluster: Cluster): Cluster {
  const { spec, rootCa } = cluster;
  return {
    ...cluster,
    unlockKey: "",
    ...(cluster.webhook ? { webhook: null } : {}),
    ...(cluster.receivers ? { receivers: null } : {}),
    ...(cluster.tunnelKeys ? { tunnelKeys: null } : {}),
    ...(cluster.repository ? { repository: { ...cluster.repository, nodePassword: "" } } : {}),
    ...(cluster.acme ? { acme: withoutAcmeKeys(cluster.acme) } : {}),
    ...(cluster.siteCa ? { siteCa: { ...cluster.siteCa, key: "" } } : {}),
    spec: spec?.ca ? { ...spec, ca: { ...spec.ca, signingCaKey: noBytes } } : spec,
    rootCa: rootCa && {
      ...rootCa,
      caKey: noBytes,
      rotation: rootCa.rotation && { ...rootCa.rotation, caKey: noBytes },
    },
  };
}

function requireCluster(cluster: Cluster | undefined): Cluster {
  if (cluster === undefined)
    throw new ClusterError("NOT_FOUND", "the cluster object does not exist");
  return cluster;
}

/** The TLS information that a node reports once it uses the current root, or the next one during a rotation. */
function desiredTlsInfo({ rootCa }: Cluster): NodeTlsInfo | null {
  if (rootCa === null) return null;
  const root = readCertificate(signingRootOf(rootCa).certificatePem, "the cluster's root");
  const { subject, publicKey } = issuerInfo(root);
  return {
    trustRoot: rootCa.caCert,
    certIssuerSubject: Buffer.from(subject),
    certIssuerPublicKey: Buffer.from(publicKey),
  };
}

function rotateTokens(
  { rootCa }: Pick<Cluster, "rootCa">,
  { rotateManagerToken, rotateWorkerToken }: UpdateClusterRequest,
  random: Random,
): Cluster["rootCa"] {
  if (rootCa === null || !(rotateManagerToken || rotateWorkerToken)) return rootCa;
  const token = (): string => newJoinToken(rootCa.caCert.toString(), random);
  return {
    ...rootCa,
    joinTokens: {
      worker: rotateWorkerToken ? token() : (rootCa.joinTokens?.worker ?? ""),
      manager: rotateManagerToken ? token() : (rootCa.joinTokens?.manager ?? ""),
    },
  };
}

function unlockKeyOf(
  cluster: Cluster,
  spec: Cluster["spec"],
  rotate: boolean,
  random: Random,
): string {
  if (spec?.encryption?.autoLockManagers !== true) return "";
  if (cluster.unlockKey !== "" && !rotate) return cluster.unlockKey;
  return newUnlockKey(random);
}

/** The ACME setting as callers may see it. */
export function withoutAcmeKeys(acme: Acme): Acme {
  const { binding } = acme;
  return { ...acme, accountKey: "", ...(binding && { binding: { ...binding, key: "" } }) };
}
