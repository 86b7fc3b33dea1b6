// Every server has an HTTP health check, which stays disabled until `traffic/ejection` suspects the server. HAProxy
// never marks a server down while its check is disabled. It restores a server whose check passes, even if the daemon is
// not running (decision 0212).
import type { RuntimeConfig } from "./runtime-config.ts";

export const checkIntervalMs = 2_000;

export const serverStateFile = "server-state";

export const checkGlobal = `server-state-file ${serverStateFile}`;

/** Any HTTP status passes. The path is unknown to applications, so it cannot hit a slow or long-polling endpoint. */
export const checkDefaults = [
  "load-server-state-from-file global",
  "option httpchk",
  "http-check send meth GET uri /.well-known/skep/check ver HTTP/1.1 hdr Host %[be_name,map_str(checks.map,localhost)] hdr User-Agent skep-route-check",
  "http-check expect status 100-599",
  "timeout check 2s",
];

/** Ejecting a server breaks its sticky sessions, so a longer timeout spares tasks that are merely busy. */
export const stickyCheckLine = "timeout check 6s";

export const checkServerOptions = `check inter ${checkIntervalMs} fall 2 rise 2`;

/** The commands for a server, which is given as "backend/server". */
export const checkCommands = {
  check: (path: string) => [`set server ${path} health up`, `enable health ${path}`],
  // Resets the count of passed checks, so the server stays down as long as this command is repeated.
  hold: (path: string) => [`enable health ${path}`, `set server ${path} health down`],
  restore: (path: string) => [`disable health ${path}`, `set server ${path} health up`],
};

export type CheckAction = keyof typeof checkCommands;

/**
 * A state file in the format of `show servers state` that marks all servers up, with their checks disabled. No
 * configuration keyword can express that. Servers added at runtime start with their check disabled anyway.
 */
export function serverStateLines(backends: RuntimeConfig["backends"]): string[] {
  const [formatVersion, upAndReady] = ["1", "2 0"];
  const checkOff = "1 0 3 2"; // The status, result, health and flags.
  const lines = [...backends].flatMap(([backend, { servers }]) =>
    [...servers].map(([server, { target, weight }]) => {
      const [address, port] = target.split(":");
      return `0 ${backend} 0 ${server} ${address} ${upAndReady} ${weight} ${weight} 0 ${checkOff} 0 0 0 - ${port} -`;
    }),
  );
  return [formatVersion, ...lines];
}
