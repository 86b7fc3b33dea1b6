import { isIP } from "node:net";
import { type ClusterError, invalidArgument } from "../../base/errors.ts";
import type { BuildCall } from "../../gen/skep/buildkit/BuildCall.ts";
import type { JobRequest } from "../../gen/skep/buildkit/JobRequest.ts";
import type { BuildLimits, BuildRequest } from "../../model/images/build-request.ts";
import { readContext } from "./named-contexts.ts";
import type { Inputs } from "./session/session-source.ts";

/** A BuildKit client's request, translated for Skep's builder. */
export interface ParsedBuildCall {
  readonly request: BuildRequest;
  readonly inputs: Inputs;
  /** Warnings about ignored settings. */
  readonly warnings: readonly string[];
}

type Settings = Readonly<Record<string, string>>;

/** The placeholder address advertised to clients for `host-gateway`. The real one depends on the build's network. */
export const hostGatewayPlaceholder = "0.0.0.1";

export const remoteInputs = "a context or a Dockerfile from Git or from a URL";

/** The unsupported settings, each with the flag or feature name to show in the error. */
const unsupportedSettings: readonly (readonly [RegExp, string])[] = [
  [/^requestid$/, "--check and --call"],
  [/^cgroup-parent$/, "--cgroup-parent"],
  [/^attest:/, "attestations"],
  [/^(multi-platform|build-arg:BUILDKIT_MULTI_PLATFORM)$/, "images for several platforms"],
  [/^build-arg:BUILDKIT_SANDBOX_HOSTNAME$/, "BUILDKIT_SANDBOX_HOSTNAME"],
];
const understood = new RegExp(
  "^(build-arg:.*|label:.*|context:.*|filename|dockerfilekey|context|target|platform|no-cache|image-resolve-mode|" +
    "force-network-mode|add-hosts|shm-size|ulimit|memory|memswap|cpu(shares|period|quota|setcpus|setmems))$",
  "s",
);
/** These help BuildKit to find its caches or to record where an image came from, and do not change the image. */
const hints = /^(vcs:|local-sessionid:|sharedkey:|frontend\.caps$|source$|cmdline$|cache-imports$)/;
/** Starts the URL of a context that the client uploads through its session as an archive. */
const uploadPrefix = "http://buildkit-session";

/** Translates the frontend settings of a build. Throws INVALID_ARGUMENT for an invalid or unsupported setting. */
export function parseBuildCall(job: JobRequest, call: BuildCall): ParsedBuildCall {
  const { settings } = call;
  rejectUnsupported(job, call);
  const text = (name: string): string => settings[name] ?? "";
  const contexts = Object.entries(withPrefix(settings, "context:")).map(([name, value]) => {
    const context = readContext(value, call.inputs);
    if (context !== undefined && name !== "") return [name, context] as const;
    throw unsupportedFeature(`a named context from Git, a URL or an OCI layout, such as "${name}"`);
  });
  const request: BuildRequest = {
    dockerfile: text("filename"),
    isDockerfileAdded: false,
    tags: tagsOf(job),
    target: text("target"),
    platform: text("platform"),
    buildArgs: withPrefix(settings, "build-arg:"),
    labels: withPrefix(settings, "label:"),
    // An empty value disables the cache for all stages. Any other value lists stages.
    noCache: settings["no-cache"] === "",
    noCacheStages: listOf(text("no-cache")),
    pull: text("image-resolve-mode") === "pull",
    networkMode: text("force-network-mode"),
    extraHosts: listOf(text("add-hosts")).map(checkedHost),
    limits: readLimits(settings),
    contexts: Object.fromEntries(contexts),
  };
  const inputs = {
    dockerfile: request.dockerfile || "Dockerfile",
    isDockerfileApart: "dockerfilekey" in settings,
    folders: new Map(contexts.map(([name, { folder = "" }]) => [name, folder])),
    sharedKeys: new Map(Object.entries(withPrefix(settings, "sharedkey:localdir:"))),
    upload: text("context").slice(uploadPrefix.length),
  };
  const unused = [
    ...Object.keys(settings).filter((name) => !understood.test(name) && !hints.test(name)),
    ...("cache-imports" in job.settings ? ["cache-from"] : []),
    ...("SOURCE_DATE_EPOCH" in request.buildArgs
      ? ["SOURCE_DATE_EPOCH for the image's times"]
      : []),
    ...exportersOf(job)
      .flatMap(({ attributes }) => Object.keys(attributes))
      .filter((name) => name.startsWith("annotation")),
  ];
  const warnings = [...new Set(unused)].map((name) => `Skep's builder does not use ${name}`);
  return { request, inputs, warnings };
}

/** The tags that a job gives its image. */
export function tagsOf(job: JobRequest): string[] {
  return exportersOf(job).flatMap(({ attributes }) => listOf(attributes["name"] ?? ""));
}

/** The error for a feature of BuildKit that Skep does not have. */
export function unsupportedFeature(feature: string): ClusterError {
  return invalidArgument(unsupportedFeatureText(feature));
}

export function unsupportedFeatureText(feature: string): string {
  return `Skep's builder does not support ${feature}. A builder of "docker buildx create" does; build there with --builder and --load`;
}

function rejectUnsupported(job: JobRequest, { graph, frontend, settings }: BuildCall): void {
  // Clients send an LLB graph in order to fetch remote inputs.
  if (graph.length > 0) throw unsupportedFeature(remoteInputs);
  const source = frontend === "gateway.v0" ? (settings["source"] ?? "") : frontend;
  if (!/^(dockerfile\.v0$|(docker\.io\/)?docker\/dockerfile([:@]|$))/.test(source)) {
    throw unsupportedFeature(`the frontend ${source}`);
  }
  // With an archive as the context, buildx opens a policy session even if no policy is configured.
  const hasPolicy = job.policySessionId !== "" && settings["context"] === undefined;
  if (hasPolicy || job.sourcePolicy.length > 0) throw unsupportedFeature("source policies");
  // "moby" is the exporter that stores the image in the daemon.
  const other = exportersOf(job).find(({ type }) => type !== "moby");
  if (other !== undefined) throw unsupportedFeature(`--output type=${other.type}`);
  for (const [name, value] of Object.entries(settings)) {
    const feature = unsupportedSettings.find(([pattern]) => pattern.test(name))?.[1];
    if (feature !== undefined) throw unsupportedFeature(feature);
    if (`${name}${value}`.includes("\0")) throw invalid(name, "it has a NUL character");
  }
  if (settings["context"]?.startsWith(`${uploadPrefix}/`) === false) {
    throw unsupportedFeature(remoteInputs);
  }
}

// Older BuildKit clients send a single exporter instead of a list.
function exportersOf({ exporters, exporter, exporterAttributes }: JobRequest) {
  if (exporters.length > 0 || exporter === "") return exporters;
  return [{ type: exporter, attributes: exporterAttributes }];
}

function readLimits(settings: Settings): BuildLimits {
  const amount = (name: string): number => {
    const text = settings[name] ?? "0";
    if (/^(-1|\d{1,15})$/.test(text)) return Number(text);
    throw invalid(name, "it is not a whole number");
  };
  return {
    memoryBytes: amount("memory"),
    memorySwapBytes: amount("memswap"),
    shmBytes: amount("shm-size"),
    cpuShares: amount("cpushares"),
    cpuPeriodMicros: amount("cpuperiod"),
    cpuQuotaMicros: amount("cpuquota"),
    cpusetCpus: settings["cpusetcpus"] ?? "",
    cpusetMems: settings["cpusetmems"] ?? "",
    ulimits: listOf(settings["ulimit"] ?? ""),
  };
}

function checkedHost(text: string): string {
  const [, name, address = ""] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
  if (isIP(address) === 0) throw invalid("add-host", `"${text}" is not a name with an IP address`);
  return `${name}:${address === hostGatewayPlaceholder ? "host-gateway" : address}`;
}

function withPrefix(settings: Settings, prefix: string): Record<string, string> {
  const entries = Object.entries(settings).filter(([name]) => name.startsWith(prefix));
  return Object.fromEntries(entries.map(([name, value]) => [name.slice(prefix.length), value]));
}

function listOf(text: string): string[] {
  return text.split(",").filter((item) => item !== "");
}

function invalid(name: string, problem: string): ClusterError {
  return invalidArgument(`invalid ${name}: ${problem}`);
}
