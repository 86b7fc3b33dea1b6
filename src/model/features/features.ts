import {
  managedBackupLabelsIn,
  renewalIn,
  sharedFilesIn,
} from "../../api/syntax/managed-volume.ts";
import { variableOf } from "../../api/syntax/secret-variable.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import { backupLabels, hasRestoreLabels, policyLabel } from "../../api/syntax/volume-labels.ts";
import { familyOf } from "../../base/cidr.ts";
import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { EndpointSpec } from "../../gen/skep/EndpointSpec.ts";
import type { NetworkSpec } from "../../gen/skep/NetworkSpec.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { policyTextOf, prometheusUrlOf } from "../autoscale.ts";
import { jobTimeoutMs } from "../job-timeout.ts";
import { logCollectorOf } from "../log-collector.ts";
import { metricsPortIn } from "../metrics-port.ts";
import { volumePolicyOf } from "../mounts/volume-policy.ts";
import { hasBalancerLabels, hasStopDelayLabel } from "../networks/balancer-labels.ts";
import { isEncrypted } from "../networks/encrypted-network.ts";
import { usesHostNetwork } from "../networks/host-network.ts";
import { isOverlay } from "../networks/network-drivers.ts";
import { encryptsAll } from "../networks/network-settings.ts";
import { hasBoundPorts } from "../networks/service-ports.ts";
import { usedPrivilegeKeys } from "../privileges/task-privileges.ts";
import { usesProjectFiles } from "../project-files.ts";
import { routesOf } from "../routes/service-routes.ts";
import { hasOptions, optionOf } from "../task-options.ts";

/** A version-gated feature, with predicates that detect its use. All managers must support every feature in use. */
export interface FeatureRow {
  /** The feature's name in messages. */
  readonly title: string;
  /** The first version that supports the feature. */
  readonly since: string;
  /** Whether a network uses the feature. Nodes with tasks on that network must support it too. */
  readonly network?: (spec: NetworkSpec) => boolean;
  /** Whether a task uses the feature. The task's node must support it too. */
  readonly task?: (spec: TaskSpec | null, serviceLabels: Labels) => boolean;
  /** Whether an endpoint uses the feature. Nodes with tasks of that service must support it too. */
  readonly endpoint?: (spec: EndpointSpec | null | undefined) => boolean;
  readonly service?: (spec: ServiceSpec) => boolean;
  /** Whether a service's stored state, outside its spec, uses the feature. */
  readonly serviceState?: (service: Service) => boolean;
  readonly cluster?: (cluster: Cluster) => boolean;
  readonly volume?: (volume: Volume) => boolean;
  /** For secrets and configs. */
  readonly file?: (file: Secret | Config) => boolean;
  /** Each object in this table of the store uses the feature. */
  readonly table?: string;
}

const rows = {
  encryption: {
    title: "encrypted networks",
    since: "0.2.0",
    network: (spec) => isEncrypted({ spec }),
  },
  ipv6: { title: "IPv6 networks", since: "0.2.0", network: (spec) => spec.ipv6Enabled },
  subnets: {
    title: "networks with several IPv4 subnets",
    since: "0.2.0",
    network: ({ ipam }) =>
      (ipam?.configs ?? []).filter(({ subnet }) => familyOf(subnet) === 4).length > 1,
  },
  "network-drivers": {
    title: "services on host, bridge, macvlan and ipvlan networks",
    since: "0.2.0",
    network: (spec) => !isOverlay({ spec }),
    task: usesHostNetwork,
  },
  "balancer-settings": {
    title: "source=keep and --stop-drain-period",
    since: "0.2.0",
    task: (_, labels) => hasBalancerLabels(labels),
  },
  autoscaling: {
    title: "autoscaling",
    since: "0.2.0",
    service: (spec) => policyTextOf(spec) !== undefined,
    cluster: ({ spec }) => prometheusUrlOf(spec) !== undefined,
  },
  volumes: {
    title: "volumes that stay with their tasks",
    since: "0.3.0",
    service: (spec) =>
      volumeLabelsOf(spec).some(
        (labels) => policyLabel in labels && volumePolicyOf(labels) !== "cache",
      ),
    table: "volume",
  },
  backups: {
    title: "backups to a repository",
    since: "0.3.0",
    service: (spec) =>
      volumeLabelsOf(spec)
        .flatMap((labels) => Object.keys(labels))
        .some((key) => key.startsWith(backupLabels.schedule)),
    cluster: ({ repository }) => Boolean(repository),
  },
  certificates: {
    title: "certificates of sites",
    since: "0.3.0",
    cluster: ({ acme, siteCa }) => Boolean(acme ?? siteCa),
    table: "certificate",
  },
  "dns-challenges": {
    title: "--dns-hook and external account bindings",
    since: "0.4.0",
    cluster: ({ acme }) => Boolean(acme?.spec?.dns ?? acme?.binding),
  },
  webhook: { title: "webhooks", since: "0.3.0", cluster: ({ webhook }) => Boolean(webhook) },
  heartbeat: {
    title: "heartbeats, and webhooks of Discord and Teams",
    since: "0.4.0",
    cluster: ({ webhook }) =>
      Boolean(webhook?.heartbeatUrl) || ["discord", "teams"].includes(webhook?.kind ?? ""),
  },
  "more-webhooks": {
    title: "webhooks of Google Chat and PagerDuty",
    since: "0.8.0",
    cluster: ({ webhook }) => ["google-chat", "pagerduty"].includes(webhook?.kind ?? ""),
  },
  "private-traffic": {
    title: "--encrypted, --data-path-from and the encryption of existing networks",
    since: "0.4.0",
    cluster: ({ spec }) => encryptsAll(spec),
  },
  users: { title: "users of the swarm", since: "0.5.0", cluster: ({ users }) => Boolean(users) },
  "metrics-port": {
    title: "/metrics inside a task",
    since: "0.5.0",
    task: (spec) => metricsPortIn(spec?.container?.labels) !== undefined,
  },
  "log-collector": {
    title: "--log-collector",
    since: "0.5.0",
    cluster: ({ spec }) => logCollectorOf(spec) !== undefined,
  },
  "octet-counting": {
    title: "--log-collector tcp+octets://",
    since: "0.6.0",
    cluster: ({ spec }) => /^tcp\+octets:/i.test(logCollectorOf(spec)?.address ?? ""),
  },
  "host-checks": { title: "swarm check", since: "0.5.0" },
  "stopping-drains": { title: "node drain --stop-blocked", since: "0.4.0" },
  "floating-addresses": {
    title: "floating addresses",
    since: "0.4.0",
    cluster: ({ floating }) => Boolean(floating),
  },
  "port-addresses": { title: "ports on chosen addresses", since: "0.3.0", endpoint: hasBoundPorts },
  privileges: {
    title: "devices, privileges and security options of services",
    since: "0.3.0",
    task: (spec) => usedPrivilegeKeys(spec?.container).length > 0,
  },
  "file-versions": {
    title: "secrets and configs that change under their name",
    since: "0.3.0",
    file: ({ superseded }) => Boolean(superseded),
  },
  "secret-variables": {
    title: "secrets as environment variables",
    since: "0.3.0",
    task: (spec) =>
      (spec?.container?.secrets ?? []).some(({ file }) => variableOf(file?.name) !== undefined),
  },
  "one-off-tasks": {
    title: "service run",
    since: "0.3.0",
    task: (spec) => Boolean(spec?.oneOff),
  },
  "job-timeout": {
    title: "--job-timeout",
    since: "0.4.0",
    service: (spec) => jobTimeoutMs(spec) !== undefined,
  },
  "kept-state": {
    title: "kept VOLUMEs, files and hostnames",
    since: "0.5.0",
    serviceState: ({ kept }) => Boolean(kept?.volumes.length),
  },
  "renewed-volumes": {
    title: "deploy -V",
    since: "0.6.0",
    task: (spec) => renewalIn(spec?.container?.labels) !== "",
  },
  "shared-files": {
    title: "writable files that services share",
    since: "0.7.0",
    task: (spec) => sharedFilesIn(spec?.container?.labels).size > 0,
  },
  "shared-copies": { title: "copies of anonymous volumes by other services", since: "0.6.0" },
  "homes-elsewhere": { title: "warnings of volumes on other nodes", since: "0.6.0" },
  variables: { title: "variables of stacks", since: "0.5.0", table: "variables" },
  "env-files": { title: "stored env files", since: "0.6.0" },
  orders: { title: "one method for all orders", since: "0.6.0" },
  "log-search": { title: "searches of logs", since: "0.5.0" },
  debug: { title: "service debug", since: "0.5.0" },
  relays: { title: "service forward and volume cp", since: "0.4.0" },
  "saved-file-changes": { title: "backups of only the changes of mounted folders", since: "0.5.0" },
  "build-nodes": { title: "builds on other nodes", since: "0.4.0" },
  expiries: { title: "--expires and stack rm --volumes", since: "0.5.0", table: "expiry" },
  "stopped-services": { title: "stack stop", since: "0.4.0" },
  submounts: {
    title: "bind-recursive=writable and readonly",
    since: "0.3.0",
    task: (spec) => (spec?.container?.mounts ?? []).some(({ bind }) => bind?.submounts),
  },
  routes: { title: "routes", since: "0.3.0", task: (_, labels) => routesOf(labels).length > 0 },
  "route-options": {
    title: "logins, redirects, maintenance and other options of routes",
    since: "0.4.0",
    cluster: ({ maintenance }) => Boolean(maintenance),
  },
  "route-limits": {
    title: "the options deny, rate and compress of routes",
    since: "0.5.0",
  },
  "proxy-settings": {
    title: "--route-trusted-proxies and --route-max-header-size",
    since: "0.4.0",
  },
  "route-latency": {
    title: "slow= of routes",
    since: "0.5.0",
    task: (_, labels) => routesOf(labels).some(({ slowMs }) => slowMs),
  },
  "route-errors": {
    title: "errors= of routes",
    since: "0.6.0",
    task: (_, labels) => routesOf(labels).some(({ errorsPercent }) => errorsPercent),
  },
  releases: { title: "releases of stacks", since: "0.3.0", table: "release" },
  "release-patches": { title: "compact records of large deploys", since: "0.4.0" },
  restores: { title: "verified backups and restores into other volumes", since: "0.4.0" },
  "container-options": {
    title: "network_mode none, hooks, cpu_shares and other options of Compose",
    since: "0.4.0",
    task: hasOptions,
  },
  "named-dns": {
    title: "services as name servers",
    since: "0.5.0",
    task: (spec) => optionOf(spec, "dns") !== undefined,
  },
  "stop-delay": {
    title: "--stop-delay",
    since: "0.3.0",
    task: (_, labels) => hasStopDelayLabel(labels),
  },
  "agreed-time": { title: "checks of backups and clocks", since: "0.4.0" },
  discovery: { title: "finding managers at new addresses", since: "0.8.0" },
  "verified-moves": { title: "verified moves of volumes", since: "0.8.0" },
  "clock-reset": { title: "resets of the swarm's clock", since: "0.8.0" },
  "stale-copies": { title: "reading stale copies of volumes", since: "0.8.0" },
  "complete-listings": { title: "expiry only from complete lists of backups", since: "0.8.0" },
  "automatic-restores": {
    title: "restore-after",
    since: "0.8.0",
    service: (spec) =>
      [...volumeLabelsOf(spec), managedBackupLabelsIn(spec.annotations?.labels)].some(
        hasRestoreLabels,
      ),
    volume: ({ labels, home }) => hasRestoreLabels(labels) || Boolean(home?.lease),
  },
  "project-files": {
    title: "files and folders of projects",
    since: "0.4.0",
    task: usesProjectFiles,
  },
} satisfies Record<string, FeatureRow>;

export type Feature = keyof typeof rows;

/**
 * Every feature that some released version lacks. Never rename a key: nodes report them, and they are stored on disk.
 */
export const features: Readonly<Record<Feature, FeatureRow>> = rows;

/** The features of this version. */
export const featureNames: readonly Feature[] = Object.keys(rows).filter(isFeature);

export function isFeature(name: string): name is Feature {
  return Object.hasOwn(rows, name);
}

/** Whether the node's version has the feature. A name that this version does not know counts only if it is reported. */
export function hasFeature(description: NodeDescription | null, name: string): boolean {
  if (description === null) return false;
  if (description.features.length > 0) return description.features.includes(name);
  return versionHas(versionOf(description), name);
}

/**
 * Whether a node that joins without a feature list may still support this feature. Such a node has at most the features
 * of 0.2.0; its first session reveals whether it has fewer.
 */
export function mayBeUnreported(name: string): boolean {
  return versionHas("0.2.0", name);
}

/** Whether a released version, such as "0.2.0", has the feature. */
export function versionHas(version: string, name: string): boolean {
  return (
    isFeature(name) && version.localeCompare(features[name].since, "en", { numeric: true }) >= 0
  );
}

/** For messages: "encrypted networks (since 0.2.0)". */
export function describeFeatures(names: readonly string[]): string {
  const describe = (name: string) =>
    isFeature(name) ? `${features[name].title} (since ${features[name].since})` : `"${name}"`;
  return names.map(describe).join(", ");
}

// Version 0.1.0 reports neither its version nor a WireGuard port.
function versionOf({ engine, wireguardPort }: NodeDescription): string {
  const reported = /\+skep\.([\d.]+)/.exec(engine?.engineVersion ?? "")?.[1];
  return reported ?? (wireguardPort ? "0.2.0" : "0.1.0");
}

function volumeLabelsOf(spec: ServiceSpec): Labels[] {
  return (spec.task?.container?.mounts ?? []).flatMap(({ volume }) =>
    volume ? [volume.labels] : [],
  );
}
