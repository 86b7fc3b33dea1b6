import { statSync } from "node:fs";
import { isIP } from "node:net";
import { readText } from "../../base/read-text.ts";
import type { Upstreams } from "../../dns/handlers/forward-settings.ts";
import { readResolvConf } from "../../local-networks/resolver-files.ts";

/** Returns a function for the file's current settings. Like glibc, it reads the file again when its metadata changes. */
export function followResolvConf(path: string): () => Upstreams {
  let last: { readonly version: string; readonly upstreams: Upstreams } | undefined;
  return () => {
    const stats = statSync(path, { throwIfNoEntry: false });
    const version = `${stats?.ino} ${stats?.size} ${stats?.ctimeMs}`;
    if (last?.version === version) return last.upstreams;
    const text = readText(path);
    const upstreams = upstreamsOf(text);
    // An empty text may be a failed read, for example when no file descriptor is left.
    if (text !== "") last = { version, upstreams };
    return upstreams;
  };
}

function upstreamsOf(text: string): Upstreams {
  const { servers, options } = readResolvConf(text);
  const valid = servers.filter((server) => isIP(server) !== 0);
  // This is the default of resolv.conf(5).
  return { servers: valid.length > 0 ? valid : ["127.0.0.1"], options };
}
