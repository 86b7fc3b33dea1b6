import { join } from "node:path";
import { writeFiles } from "../../../support/folders.ts";
import type { SimGround } from "../ground.ts";
import type { Client, Outcome, Request } from "./client.ts";
import { composeFile, stack } from "./project.ts";

/** Runs the commands of `skep` as a script would. */
export class CliClient implements Client {
  readonly #ground: SimGround;
  readonly #story: string[];

  constructor(ground: SimGround, story: string[]) {
    [this.#ground, this.#story] = [ground, story];
  }

  async send(request: Request, accept: readonly string[]): Promise<Outcome> {
    const command = this.#commandFor(request);
    const previewed = ["deploy", "rollback"].includes(request.kind)
      ? await this.#dryRun(command)
      : [];
    const outcome = await this.run(
      [command, ...accept.map((name) => `--accept ${name}`)].join(" "),
    );
    return { ...outcome, warnings: [...previewed, ...outcome.warnings] };
  }

  async run(line: string): Promise<Outcome> {
    const { exitCode, output, warnings, error } = await this.#ground.skep("owner", line);
    this.#story.push(`$ skep ${line}`, output);
    const findings = [...error.matchAll(/--accept '?([^ '"`]+)/g)].map(([, name = ""]) => name);
    if (findings.length === 0) return { hasFailed: exitCode !== 0, findings, warnings, error };
    // A refusal has a line for each finding, and then advice about flags.
    const texts = error.split("\n").slice(0, -1);
    return { hasFailed: exitCode !== 0, findings, warnings: [...warnings, ...texts], error: "" };
  }

  close(): void {}

  // Resolves with its warnings, without the advice about flags.
  async #dryRun(command: string): Promise<string[]> {
    const { warnings } = await this.run(`${command} --dry-run`);
    return warnings.filter((text) => !/^the \w+ would be refused for that;/.test(text));
  }

  // The console waits only for a deploy.
  #commandFor(request: Request): string {
    switch (request.kind) {
      case "deploy": {
        const folder = writeFiles(this.#ground.folderOf("owner"), { [composeFile]: request.text });
        return `deploy -f ${join(folder, composeFile)}`;
      }
      case "rollback":
        return `rollback -d ${stack} --to ${request.to}`;
      case "scale":
        return `service scale -d ${request.service}=${request.replicas}`;
      case "image":
        return `service update -d --image ${request.image} ${request.service}`;
      case "restart":
        return `service restart -d ${request.service}`;
      case "service rollback":
        return `service rollback -d ${request.service}`;
      case "drain":
        return `node drain ${request.node}`;
      case "activate":
        return `node update --availability active ${request.node}`;
      case "remove":
        return `stack rm ${stack}`;
    }
  }
}
