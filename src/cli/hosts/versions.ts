import type { NodeJson } from "../../api/wire/node.ts";
import { previousVersion } from "../../base/version.ts";
import {
  isOlder,
  isOutdated,
  outdatedText,
  parseSkepVersion,
  unstatedVersion,
} from "../../base/version-skew.ts";

const howToStep = `Run "skep node upgrade --package FILE" with the client and the package of ${previousVersion}.`;

export function nodeVersion({ Description }: NodeJson): string {
  return parseSkepVersion(Description.Engine.EngineVersion) ?? unstatedVersion;
}

/** Why `target` must not be installed while a daemon of `version` runs. `subject` names that daemon. */
export function skewProblem(subject: string, version: string, target: string): string | undefined {
  if (!isOutdated(version) || !isOlder(previousVersion, target)) return undefined;
  return `${outdatedText(subject, version)}.\n${howToStep}`;
}

/** Why no node may get `target` yet. A node that is down does not run, and is refused when it returns. */
export function swarmSkewProblem(nodes: readonly NodeJson[], target: string): string | undefined {
  if (!isOlder(previousVersion, target)) return undefined;
  const lines = nodes
    .filter(({ Status, Description }) => Status.State !== "down" && Description.Hostname)
    .filter((node) => isOutdated(nodeVersion(node)))
    .map((node) => `${outdatedText(`node ${node.Description.Hostname}`, nodeVersion(node))}.`);
  return lines.length === 0 ? undefined : [...lines.sort(), howToStep].join("\n");
}
