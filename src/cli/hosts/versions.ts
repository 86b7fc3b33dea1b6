import { unreportedVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { NodeJson } from "../../api/wire/node.ts";

/** Pure: Skep's version in that of the API, which is "DOCKER+skep.VERSION". Docker and the first Skep have none. */
export function versionOf(engineVersion = ""): string | undefined {
  return /\+skep\.(.+)$/.exec(engineVersion)?.[1];
}

export function nodeVersion({ Description }: NodeJson): string {
  return versionOf(Description.Engine.EngineVersion) ?? unreportedVersion;
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, "en", { numeric: true }) < 0;
}
