import type { DriverJson, ObjectJson } from "./common.ts";
import type { TlsInfoJson } from "./node.ts";

/** Settings of the cluster. Durations are nanoseconds. */
export interface SwarmSpecJson {
  Name: string;
  Labels: Record<string, string>;
  Orchestration: { TaskHistoryRetentionLimit?: number };
  Raft: {
    SnapshotInterval?: number;
    KeepOldSnapshots?: number;
    LogEntriesForSlowFollowers?: number;
    ElectionTick: number;
    HeartbeatTick: number;
  };
  Dispatcher: { HeartbeatPeriod?: number };
  CAConfig: {
    NodeCertExpiry?: number;
    SigningCACert?: string;
    /** Only in requests, never in responses. */
    SigningCAKey?: string;
    ForceRotate?: number;
    ExternalCAs?: ExternalCaJson[];
  };
  TaskDefaults: { LogDriver?: DriverJson };
  EncryptionConfig: { AutoLockManagers: boolean };
}

/** An external CA. */
export interface ExternalCaJson {
  /** "cfssl" */
  Protocol: string;
  URL: string;
  Options?: Record<string, string>;
  /** The root certificate that it signs for, in PEM. */
  CACert: string;
}

/** GET /swarm */
export interface SwarmJson extends ObjectJson {
  Spec: SwarmSpecJson;
  TLSInfo: TlsInfoJson;
  RootRotationInProgress: boolean;
  DefaultAddrPool: string[];
  SubnetSize: number;
  DataPathPort: number;
  /** Not part of Docker's API: who may send VXLAN packets. Absent if everybody may. */
  DataPathFrom?: string[];
  /** Not part of Docker's API: set if the traffic of all overlay networks is encrypted. */
  Encrypted?: boolean;
  JoinTokens: { Worker: string; Manager: string };
}

/** The response of POST /swarm/accept-state. */
export interface AcceptedStateJson {
  /** The hostnames of the nodes that had seen a newer state. If there are none, nothing has changed. */
  Nodes: string[];
}

/** The body of POST /swarm/reconnect. */
export interface ReconnectJson {
  RemoteAddrs: string[];
  AdvertiseAddr: string;
  DataPathAddr: string;
}

/** The response of POST /swarm/reconnect. */
export interface ReconnectResultJson {
  /** The nodes that have answered at `RemoteAddrs`, and whether they have the same leader. */
  Nodes: { NodeID: string; Role: "manager" | "worker"; Addr: string; Connected: boolean }[];
  /** Those of `RemoteAddrs` at which no node of the swarm has answered. */
  Silent: string[];
  /** Whether the node has a session with the leader. */
  Connected: boolean;
}

/** GET /swarm/unlockkey; also the body of POST /swarm/unlock. */
export interface UnlockKeyJson {
  UnlockKey: string;
}
