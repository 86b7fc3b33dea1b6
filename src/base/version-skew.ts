import { compareNames } from "./lists.ts";
import { dockerVersion, previousVersion, skepVersion } from "./version.ts";

// Only the previous release may run beside this one (decision 0051). Every refusal of an older program uses this rule
// and this text.

/** Stands for the version of a program that is known to be older than the previous release, but states none. */
export const unstatedVersion = "0.0.0";

export function isOlder(version: string, than: string): boolean {
  return version !== than && compareNames(version, than) < 0;
}

/** Extracts Skep's version from the engine version, "DOCKER+skep.VERSION". Undefined for Docker and the first Skep. */
export function parseSkepVersion(engineVersion = ""): string | undefined {
  return /\+skep\.(.+)$/.exec(engineVersion)?.[1];
}

/** The version of a node of a Skep swarm, if it is too old to run beside this one. */
export function outdatedVersionOf(engineVersion = ""): string | undefined {
  // The first release reported Docker's version alone.
  const version =
    engineVersion === dockerVersion ? unstatedVersion : parseSkepVersion(engineVersion);
  return version !== undefined && isOutdated(version) ? version : undefined;
}

export function isOutdated(version: string): boolean {
  return version !== skepVersion && isOlder(version, previousVersion);
}

/** The refusal of an older program. `subject` names it, as in "node host2". */
export function outdatedText(subject: string, version = unstatedVersion): string {
  const name = version === unstatedVersion ? `older than ${previousVersion}` : version;
  return `${subject} has Skep ${name}, which cannot run beside ${skepVersion}; upgrade it to ${previousVersion} first`;
}
