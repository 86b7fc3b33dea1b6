import type { NodeJson } from "../../api/wire/node.ts";

/** Stands for the version of a node that reports none. It is older than every release. */
const unreportedVersion = "0.0.0";

/**
 * Extracts Skep's version from the engine version, "DOCKER+skep.VERSION". Undefined for Docker and the earliest Skep.
 */
export function parseSkepVersion(engineVersion = ""): string | undefined {
  return /\+skep\.(.+)$/.exec(engineVersion)?.[1];
}

export function nodeVersion({ Description }: NodeJson): string {
  return parseSkepVersion(Description.Engine.EngineVersion) ?? unreportedVersion;
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, "en", { numeric: true }) < 0;
}
