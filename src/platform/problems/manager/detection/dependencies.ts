import { parse } from "yaml";
import type { ReleaseOrigin } from "../../../../gen/skep/ReleaseOrigin.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { serviceSubject } from "./problem.ts";

type ComposeServices = Readonly<Record<string, { readonly depends_on?: unknown } | null>>;

/**
 * Parsing blocks the leader's event loop, so longer files are skipped. Only dependencies with a `condition` are found
 * then.
 */
const composeLengthMax = 100_000;
/** Cached because problems are recomputed every few seconds. */
const parsedFiles = new WeakMap<ReleaseOrigin, ComposeServices>();

/** A host name in a URL, before a port, or as the value of a setting such as DB_HOST. */
const hostPatterns = [
  /(?:\/\/|@)([\w.-]+)(?=$|[/?\s"'])/g,
  /(?<![\w.-])([\w.-]+):\d+(?![\w@])/g,
  /(?:host|hostname|addr|address|server)=([\w.-]+)/gi,
];

/** Returns the `candidates` (from the same stack) that the service names in `depends_on` or as a host name. */
export function dependenciesAmong(
  view: StoreView,
  service: Service,
  candidates: readonly Service[],
): Service[] {
  if (candidates.length === 0) return [];
  const names = new Set([...declaredNames(view, service), ...hostNames(service)]);
  return candidates.filter(
    (candidate) => names.has(serviceSubject(candidate).name) || names.has(composeKeyOf(candidate)),
  );
}

// A release's steps only list dependencies that have a `condition`. Its stored compose file lists all of them.
function declaredNames(view: StoreView, service: Service): string[] {
  const { name, stack } = serviceSubject(service);
  const { steps = [], origin } = releasesOf(view, stack).find(hasSucceeded) ?? {};
  const awaited = steps.find((step) => step.name === name)?.dependsOn ?? [];
  const declared = (origin && composeServicesOf(origin)[composeKeyOf(service)]?.depends_on) ?? [];
  return [
    ...awaited.map((dependency) => dependency.service),
    ...(Array.isArray(declared) ? declared : Object.keys(declared)),
  ];
}

function hostNames({ spec }: Service): string[] {
  const { env = [], command = [], args = [] } = spec?.task?.container ?? {};
  const text = [...env, ...command, ...args].join(" ");
  return hostPatterns.flatMap((pattern) =>
    [...text.matchAll(pattern)].map(([, host = ""]) => host),
  );
}

function composeKeyOf(service: Service): string {
  const { name, stack } = serviceSubject(service);
  return name.startsWith(`${stack}_`) ? name.slice(stack.length + 1) : name;
}

function composeServicesOf(origin: ReleaseOrigin): ComposeServices {
  const services = parsedFiles.get(origin) ?? parseServices(origin.compose);
  parsedFiles.set(origin, services);
  return services;
}

function parseServices(compose: string): ComposeServices {
  if (compose.length > composeLengthMax) return {};
  try {
    return parse(compose, { logLevel: "silent", uniqueKeys: false })?.services ?? {};
  } catch {
    return {}; // The API stores whatever text a client sends.
  }
}
