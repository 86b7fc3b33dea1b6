import type { NodeJson } from "../../api/wire/node.ts";
import { previousVersion } from "../../base/version.ts";
import {
  isOlder,
  isOutdated,
  outdatedText,
  parseSkepVersion,
  unstatedVersion,
} from "../../base/version-skew.ts";

export function nodeVersion({ Description }: NodeJson): string {
  return parseSkepVersion(Description.Engine.EngineVersion) ?? unstatedVersion;
}

/** Why `target` must not be installed while a daemon of `version` runs. `address` is its host's "ssh://…". */
export function skewProblem(address: string, version: string, target: string): string | undefined {
  if (!isOutdated(version) || !isOlder(previousVersion, target)) return undefined;
  return `${outdatedText("it", version)}.\n${howToStep([address])}`;
}

/** Why no node may get `target` yet. A node that is down does not run, and is refused when it returns. */
export function swarmSkewProblem(
  nodes: readonly NodeJson[],
  target: string,
  addressOf: (node: NodeJson) => string,
): string | undefined {
  if (!isOlder(previousVersion, target)) return undefined;
  const outdated = nodes
    .filter(({ Status, Description }) => Status.State !== "down" && Description.Hostname)
    .filter((node) => isOutdated(nodeVersion(node)));
  if (outdated.length === 0) return undefined;
  const lines = outdated.map(
    (node) => `${outdatedText(`node ${node.Description.Hostname}`, nodeVersion(node))}.`,
  );
  return [...lines.sort(), howToStep(outdated.map(addressOf))].join("\n");
}

// Without the addresses, the command would stop at hosts that are newer than its package.
function howToStep(addresses: readonly string[]): string {
  return `With the client and the package of ${previousVersion}, run "skep node upgrade --package FILE ${addresses.join(" ")}".`;
}
