import type { IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { versionHeader } from "../../api/wire/versions.ts";
import { failedPrecondition } from "../../base/errors.ts";
import { field } from "../../base/json-field.ts";
import { previousVersion } from "../../base/version.ts";
import { isOutdated, outdatedText } from "../../base/version-skew.ts";

/** Sends GET /version to the daemon that is being checked. */
type AskVersion = () => Promise<IncomingMessage>;

/** These reads show which versions run, and mean the same in every release. */
const diagnosticPaths = new Set(["/_ping", "/version", "/info", "/nodes"]);

/** Keeps a command from working with a daemon that is older than the previous release. */
export class DaemonVersions {
  /** The version at each address, or "" for a daemon that is not Skep's. */
  readonly #byHost = new Map<string, Promise<string>>();

  /** Throws FAILED_PRECONDITION if the daemon is outdated. A daemon that does not tell its version is not refused. */
  async check(host: string, ask: AskVersion): Promise<void> {
    const known = this.#byHost.get(host) ?? ask().then(readVersion);
    this.#byHost.set(host, known);
    // The request itself will report why the daemon does not answer.
    const version = await known.catch(() => void this.#byHost.delete(host));
    if (!version || !isOutdated(version)) return;
    throw failedPrecondition(
      `${outdatedText(`the daemon at ${host}`, version)}, with the skep client of ${previousVersion}`,
    );
  }

  /** Like `check`, once a read has been answered. It needs no further request if the response states the version. */
  async checkRead(
    host: string,
    path: string,
    { headers }: Pick<IncomingMessage, "headers">,
    ask: AskVersion,
  ): Promise<void> {
    const stated = headers[versionHeader];
    if (typeof stated === "string") this.#byHost.set(host, Promise.resolve(stated));
    if (!diagnosticPaths.has(path)) await this.check(host, ask);
  }
}

async function readVersion(response: IncomingMessage): Promise<string> {
  const body = await text(response);
  if (response.statusCode !== 200) return "";
  const name = field(field(JSON.parse(body), "Platform"), "Name");
  return /^Skep ([\d.]+)$/.exec(String(name))?.[1] ?? "";
}
