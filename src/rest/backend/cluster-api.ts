import type { MethodDefinition } from "@grpc/proto-loader";
import type { ControlDefinition } from "../../gen/skep/Control.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";

type ControlMethod =
  | "GetNode"
  | "ListNodes"
  | "UpdateNode"
  | "RemoveNode"
  | "GetService"
  | "ListServices"
  | "CreateService"
  | "UpdateService"
  | "RemoveService"
  | "SetUpdatePaused"
  | "SetServiceStopped"
  | "GetTask"
  | "ListTasks"
  | "GetNetwork"
  | "ListNetworks"
  | "CreateNetwork"
  | "UpdateNetwork"
  | "RemoveNetwork"
  | "CheckNetwork"
  | "CheckDisks"
  | "CheckHosts"
  | "GetForecast"
  | "CheckAdoption"
  | "ListRoutes"
  | "GetRouteTop"
  | "SetMaintenance"
  | "GetSecret"
  | "ListSecrets"
  | "CreateSecret"
  | "UpdateSecret"
  | "RemoveSecret"
  | "GetConfig"
  | "ListConfigs"
  | "CreateConfig"
  | "UpdateConfig"
  | "RemoveConfig"
  | "GetAcme"
  | "SetAcme"
  | "RetryAcme"
  | "ListAddresses"
  | "AddAddress"
  | "RemoveAddress"
  | "ChangeUser"
  | "RemoveUser"
  | "GetSiteCa"
  | "RotateSiteCa"
  | "GetCluster"
  | "UpdateCluster"
  | "ListServiceCounts"
  | "GetMetrics"
  | "GetMetricsHistory"
  | "GetCurves"
  | "ListProblems"
  | "SetSilence"
  | "ListFailures"
  | "GetWebhook"
  | "SetWebhook"
  | "UnsetWebhook"
  | "TestWebhook"
  | "DryRun"
  | "CreateRelease"
  | "ListReleases"
  | "LendLogins"
  | "CancelRelease"
  | "ListExpiries"
  | "EndStack"
  | "RemoveReleases"
  | "ListBuiltImages"
  | "GetVariables"
  | "ChangeVariables"
  | "ListHiddenValues"
  | "ListVolumes"
  | "MoveVolume"
  | "UseVolume"
  | "RemoveVolume"
  | "BackUpVolume"
  | "GetBackupStatus"
  | "VerifyVolume"
  | "RestoreVolume"
  | "FindPaths"
  | "PruneVolumes"
  | "RebalanceService";

type UnaryCalls = {
  [M in ControlMethod as Uncapitalize<M>]: ControlDefinition[M] extends MethodDefinition<
    infer Request,
    infer _ResponseInput,
    infer _RequestOutput,
    infer Response
  >
    ? (request: Request) => Promise<Response>
    : never;
};

/**
 * The Control service of proto/control.proto, with methods such as `getService({ ref })`.
 * Calls reject with ClusterError, and work only on managers. `NOT_LEADER` and `UNAVAILABLE` mean
 * that no leader can be reached. Specs in requests must have all fields of the decoded message.
 */
export interface ClusterApi extends UnaryCalls {
  /** Committed changes from now on, until `signal` is aborted. */
  watch(signal: AbortSignal): AsyncIterable<WatchMessage>;
}
