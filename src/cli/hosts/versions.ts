import type { NodeJson } from "../../api/wire/node.ts";

/** Pure: Skep's version in that of the API, such as "28.2.2+skep.0.4.0". Docker and Skep 0.1.0 have none. */
export function versionOf(engineVersion = ""): string | undefined {
  return /\+skep\.(.+)$/.exec(engineVersion)?.[1];
}

export function nodeVersion({ Description }: NodeJson): string {
  return versionOf(Description.Engine.EngineVersion) ?? "0.1.0";
}

export function isOlder(version: string, than: string): boolean {
  return version.localeCompare(than, "en", { numeric: true }) < 0;
}
