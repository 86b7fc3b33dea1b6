import { equivalents } from "./compose-commands.ts";

const dockerOnly = [
  ..."run create kill pause unpause update rename rm wait".split(" "),
  ..."cp attach stats port diff export container".split(" "),
];

/** Pure: suggests an alternative for a command that only docker or Compose has. `host` names the daemon in use. */
export function hintForDockerCommand(
  [word = "", next = ""]: readonly string[],
  host: () => string,
): string | undefined {
  const lack = `skep has no command "${word}"`;
  const ofProject = equivalents.get(word === "compose" ? next : word);
  if (dockerOnly.includes(word)) {
    const service = word === "run" ? "; for a service of the cluster: skep service create" : "";
    const hint = `${lack}; docker's works with skepd: docker -H ${host()} ${word} …${service}`;
    return ofProject ? `${hint}\nIn a project, ${ofProject}.` : hint;
  }
  if (ofProject) return `${lack}; ${ofProject}`;
  if (word === "compose")
    return `${lack}; leave that word out, as in skep logs; to deploy, use skep deploy, or skep stack deploy -c FILE STACK`;
  if (word === "buildx") return `${lack}; use skep build`;
  if (word === "search")
    return `${lack}, because registries have no common API for it; use their web sites`;
  return undefined;
}
