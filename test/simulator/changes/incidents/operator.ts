import { join } from "node:path";
import { writeFiles } from "../../../support/folders.ts";
import { composeFile, type Project, type Server, serversOf } from "./project.ts";
import type { Registry, Version } from "./registry.ts";
import type { Action } from "./scenario.ts";

/** Pushes images, edits the project, and turns actions into commands. */
export class Operator {
  readonly #project: Project;
  readonly #registry: Registry;
  readonly #folder: string;
  /** The tags that the compose file has named, the present one first. */
  readonly #tags: Record<Server, string[]> = { web: [], db: [], wiki: [] };
  #values = 0;

  constructor(project: Project, registry: Registry, folder: string) {
    [this.#project, this.#registry, this.#folder] = [project, registry, folder];
    for (const service of serversOf(project)) this.#tags[service].push(this.#push(service, "good"));
    writeFiles(folder, { "token.txt": this.#newValue() });
  }

  readonly tagOf = (service: Server): string => this.#tags[service][0] ?? "";

  /** Does what comes before the action's command, and returns that command if there is one. */
  prepare(action: Action): string | undefined {
    const detach = action.detachMs === undefined ? "" : " --detach";
    switch (action.kind) {
      case "push":
        this.#push(action.service, action.version, this.tagOf(action.service));
        return undefined;
      case "edit":
        this.#tags[action.service].unshift(this.#push(action.service, action.version));
        return undefined;
      case "revert":
        if (this.#tags[action.service].length > 1) this.#tags[action.service].shift();
        return undefined;
      case "deploy": {
        writeFiles(this.#folder, { "compose.yaml": composeFile(this.#project, this.tagOf) });
        const flags = `-f ${join(this.#folder, "compose.yaml")} --on-undo warn --wait-timeout 20s`;
        return `deploy ${flags}${detach} ${action.service ?? ""}`.trim();
      }
      case "update":
        return `service update${detach} --image ${this.#push(action.service, action.version)} shop_${action.service}`;
      case "retry":
        return `service ${action.command} shop_${action.service}`;
      case "scale":
        return `service scale shop_web=${action.replicas}`;
      case "set":
        return `env set -p shop --wait-timeout 20s MODE=mode-${this.#newValue()}`;
      case "rotate":
        writeFiles(this.#folder, { "token.txt": this.#newValue() });
        return `secret update shop_token ${join(this.#folder, "token.txt")}`;
      case "service rollback":
        return `service rollback shop_${action.service}`;
      case "rollback":
        return ["rollback shop --wait-timeout 20s", ...action.flags].join(" ");
      case "lose node":
        return undefined;
    }
  }

  #push(service: Server, version: Version, moved?: string): string {
    const repository = (service === "db" && this.#project.database) || service;
    return this.#registry.push(repository, version, moved);
  }

  #newValue(): string {
    this.#values += 1;
    return String(this.#values);
  }
}
