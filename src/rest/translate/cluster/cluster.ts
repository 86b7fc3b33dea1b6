import { withoutDefaultLabels } from "../../../api/syntax/network-settings.ts";
import type { TlsInfoJson } from "../../../api/wire/node.ts";
import type { ExternalCaJson, SwarmJson, SwarmSpecJson } from "../../../api/wire/swarm.ts";
import type { CaConfig } from "../../../gen/skep/CaConfig.ts";
import type { Cluster } from "../../../gen/skep/Cluster.ts";
import type { ClusterSpec } from "../../../gen/skep/ClusterSpec.ts";
import type { ExternalCa } from "../../../gen/skep/ExternalCa.ts";
import { clusterSettingsOf } from "../../../model/defaults.ts";
import { encryptsAll, sendersOf } from "../../../model/networks/network-settings.ts";
import {
  annotationsJson,
  driverJson,
  objectJson,
  readAnnotations,
  readDriver,
} from "../fields/common.ts";
import { JsonObject } from "../fields/json-object.ts";
import { omitEmpty, omitUndefined } from "../fields/omit-empty.ts";
import { readDurationOrUnset } from "../fields/time.ts";

/** Docker's JSON of the swarm for /info, without the join tokens. */
export function clusterInfoJson(
  cluster: Cluster,
  tlsInfo: TlsInfoJson,
): Omit<SwarmJson, "JoinTokens"> {
  const { networkDefaults, rootCa } = cluster;
  // The subnets, besides the nodes, from which VXLAN packets are accepted.
  const senders = sendersOf(cluster.spec);
  return {
    ...objectJson(cluster.id, cluster.meta),
    Spec: clusterSpecJson(cluster.spec),
    TLSInfo: {
      ...tlsInfo,
      ...omitEmpty({ TrustRoot: Buffer.from(rootCa?.caCert ?? []).toString("utf8") }),
    },
    RootRotationInProgress: (rootCa?.rotation ?? null) !== null,
    DefaultAddrPool: networkDefaults?.addressPools ?? [],
    SubnetSize: networkDefaults?.subnetSize ?? 0,
    DataPathPort: networkDefaults?.vxlanPort ?? 0,
    ...(senders !== "any" && { DataPathFrom: ["nodes", ...senders] }),
    ...(encryptsAll(cluster.spec) && { Encrypted: true }),
  };
}

/** Docker's JSON of the swarm. */
export function clusterJson(cluster: Cluster, tlsInfo: TlsInfoJson): SwarmJson {
  const tokens = cluster.rootCa?.joinTokens;
  return {
    ...clusterInfoJson(cluster, tlsInfo),
    JoinTokens: { Worker: tokens?.worker ?? "", Manager: tokens?.manager ?? "" },
  };
}

/**
 * Docker's JSON of the swarm's settings, with the effective values of unset fields. It never contains the signing key.
 */
export function clusterSpecJson(spec: ClusterSpec | null): SwarmSpecJson {
  const annotations = annotationsJson(spec?.annotations ?? null);
  const settings = clusterSettingsOf({ spec });
  const raft = spec?.raft;
  return {
    Name: annotations.Name === "" ? "default" : annotations.Name,
    Labels: withoutDefaultLabels(annotations.Labels),
    Orchestration: { TaskHistoryRetentionLimit: settings.taskHistoryLimit },
    Raft: {
      SnapshotInterval: raft?.snapshotInterval || raftDefaults.snapshotInterval,
      KeepOldSnapshots: raft?.keepOldSnapshots ?? 0,
      LogEntriesForSlowFollowers:
        raft?.logEntriesForSlowFollowers || raftDefaults.logEntriesForSlowFollowers,
      ElectionTick: raft?.electionTick || raftDefaults.electionTick,
      HeartbeatTick: raft?.heartbeatTick || raftDefaults.heartbeatTick,
    },
    Dispatcher: { HeartbeatPeriod: settings.heartbeatPeriodMs * 1e6 },
    CAConfig: {
      NodeCertExpiry: settings.nodeCertExpiryMs * 1e6,
      ...omitEmpty({
        SigningCACert: Buffer.from(spec?.ca?.signingCaCert ?? []).toString("utf8"),
        ForceRotate: spec?.ca?.forceRotate ?? 0,
        ExternalCAs: (spec?.ca?.externalCas ?? []).map(externalCaJson),
      }),
    },
    TaskDefaults: omitUndefined({ LogDriver: driverJson(spec?.taskDefaults?.logDriver ?? null) }),
    EncryptionConfig: { AutoLockManagers: spec?.encryption?.autoLockManagers ?? false },
  };
}

// Docker's values of a new swarm. The unit of ticks is a tick of the Raft clock.
const raftDefaults = {
  snapshotInterval: 10_000,
  logEntriesForSlowFollowers: 500,
  electionTick: 10,
  heartbeatTick: 1,
};

/** Reads the settings of a swarm. Absent sections are null. Throws status 400 with the name of an invalid field. */
export function readClusterSpec(body: unknown): ClusterSpec {
  const object = new JsonObject(body);
  const orchestration = object.object("Orchestration");
  const raft = object.object("Raft");
  const dispatcher = object.object("Dispatcher");
  const defaults = object.object("TaskDefaults");
  const encryption = object.object("EncryptionConfig");
  const limit = orchestration?.optionalInteger("TaskHistoryRetentionLimit", {
    min: Number.MIN_SAFE_INTEGER,
  });
  const { labels, name } = readAnnotations(object);
  return {
    annotations: { name: name === "" ? "default" : name, labels },
    orchestration: limit === undefined ? null : { taskHistoryRetentionLimit: limit },
    raft: raft === undefined ? null : readRaft(raft),
    dispatcher:
      dispatcher === undefined
        ? null
        : { heartbeatPeriod: readDurationOrUnset(dispatcher, "HeartbeatPeriod") },
    ca: object.message("CAConfig", readCa),
    encryption:
      encryption === undefined ? null : { autoLockManagers: encryption.flag("AutoLockManagers") },
    taskDefaults: defaults === undefined ? null : { logDriver: readDriver(defaults, "LogDriver") },
  };
}

function readRaft(raft: JsonObject): NonNullable<ClusterSpec["raft"]> {
  const ticks = { max: 0xffffffff };
  return {
    snapshotInterval: raft.integer("SnapshotInterval"),
    keepOldSnapshots: raft.integer("KeepOldSnapshots"),
    logEntriesForSlowFollowers: raft.integer("LogEntriesForSlowFollowers"),
    heartbeatTick: raft.integer("HeartbeatTick", ticks),
    electionTick: raft.integer("ElectionTick", ticks),
  };
}

function readCa(object: JsonObject): CaConfig {
  return {
    nodeCertExpiry: readDurationOrUnset(object, "NodeCertExpiry"),
    signingCaCert: Buffer.from(object.text("SigningCACert"), "utf8"),
    signingCaKey: Buffer.from(object.text("SigningCAKey"), "utf8"),
    forceRotate: object.integer("ForceRotate"),
    externalCas: object.list("ExternalCAs", readExternalCa),
  };
}

function readExternalCa(value: unknown): ExternalCa {
  const object = new JsonObject(value);
  return {
    protocol: object.text("Protocol"),
    url: object.text("URL"),
    options: object.textMap("Options"),
    caCert: Buffer.from(object.text("CACert"), "utf8"),
  };
}

function externalCaJson({ protocol, url, options, caCert }: ExternalCa): ExternalCaJson {
  return { Protocol: protocol, URL: url, Options: options, CACert: caCert.toString() };
}
