import { joinCommands } from "./command-lines.ts";
import { certificateFile, certificateLine, idleOption, pemOf, serverText } from "./config.ts";
import { checkCommands, checkServerOptions } from "./health-checks.ts";
import {
  type LoadedBackend,
  mapNames,
  type RuntimeConfig,
  type SiteCertificate,
} from "./runtime-config.ts";

/** Servers added at runtime lack the configuration's pooling defaults, and would open a connection per request. */
const poolOptions = `pool-max-conn -1 ${idleOption}`;

/** A line for HAProxy's command socket, and the pattern of a successful response. */
export interface Command {
  readonly text: string;
  readonly success: RegExp;
}

/** The commands that update servers and maps. Additions precede removals, so that requests always find a server. */
export function planCommands(
  before: RuntimeConfig,
  after: RuntimeConfig,
  serverOptions: readonly string[] = [],
): Command[] {
  const options = [poolOptions, checkServerOptions, ...serverOptions].join(" ");
  const backends = [...after.backends].map(([name, backend]) =>
    serverChanges(name, before.backends.get(name), backend, options),
  );
  const mapUpdates = mapNames.flatMap((name) =>
    [...after.maps[name]].flatMap(([key, value]) => {
      const old = before.maps[name].get(key);
      return old === value ? [] : `${old ? "set" : "add"} map ${name}.map ${key} ${value}`;
    }),
  );
  // In reverse order, so that a route is removed before its access control.
  const mapRemovals = mapNames
    .toReversed()
    .flatMap((name) =>
      [...before.maps[name].keys()]
        .filter((key) => !after.maps[name].has(key))
        .map((key) => `del map ${name}.map ${key}`),
    );
  const lines = [
    ...backends.flatMap(({ additions }) => additions),
    ...mapUpdates,
    ...mapRemovals,
    ...backends.flatMap(({ removals }) => removals),
  ];
  return joinCommands(lines).map((text) => ({
    text,
    success: /^\s*(New server registered\.\s*)*$/,
  }));
}

/** The commands that update certificates. Open connections keep their original certificate. */
export function planCertificateCommands(
  before: RuntimeConfig["certificates"],
  after: RuntimeConfig["certificates"],
): Command[] {
  const gone = [...before.keys()].filter((host) => !after.has(host)).map(certificateFile);
  return [
    ...[...after.values()].flatMap((certificate) =>
      certificateChange(before.get(certificate.id), certificate),
    ),
    ...gone.flatMap((file) => [
      { text: `del ssl crt-list certificates ${file}`, success: /deleted in crtlist/ },
      { text: `del ssl cert ${file}`, success: /deleted!/ },
    ]),
  ];
}

function serverChanges(
  name: string,
  before: LoadedBackend | undefined,
  after: LoadedBackend,
  options: string,
) {
  const additions: string[] = [];
  for (const [server, state] of after.servers) {
    const path = `${name}/${server}`;
    // A retired server is still in HAProxy, but disabled.
    const known = before?.servers.get(server) ?? before?.retired.get(server);
    if (known === undefined) {
      additions.push(`add server ${path} ${serverText(after, state)} ${options}`);
      // Recomputes the sticky cookies, since a server added at runtime has none.
      if (after.isSticky) additions.push(`enable dynamic-cookie backend ${name}`);
    } else if (known.weight !== state.weight) additions.push(`set weight ${path} ${state.weight}`);
    if (!before?.servers.has(server)) additions.push(`enable server ${path}`);
  }
  const removals = [...(before?.servers.keys() ?? [])]
    .filter((server) => !after.servers.has(server))
    .map((server) => `disable server ${name}/${server}`);
  // The last server must be in rotation before the others leave, even if it was ejected.
  if (removals.length > 0 && after.servers.size === 1) {
    for (const server of after.servers.keys()) {
      if (before?.servers.has(server))
        additions.push(...checkCommands.restore(`${name}/${server}`));
    }
  }
  return { additions, removals };
}

function certificateChange(before: SiteCertificate | undefined, after: SiteCertificate): Command[] {
  if (before?.chain === after.chain && before.key === after.key) return [];
  const file = certificateFile(after.id);
  const write = [
    { text: `set ssl cert ${file} <<\n${pemOf(after)}`, success: /Transaction (created|updated)/ },
    { text: `commit ssl cert ${file}`, success: /Success!/ },
  ];
  if (before !== undefined) return write;
  return [
    { text: `new ssl cert ${file}`, success: /New empty certificate store/ },
    ...write,
    {
      text: `add ssl crt-list certificates <<\n${certificateLine(after)}\n`,
      success: /Success!/,
    },
  ];
}
