import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parse } from "yaml";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { defined } from "../../src/base/defined.ts";
import { projectRoot } from "../../test/support/cluster/test-daemon.ts";

export interface Project {
  readonly dockerfile: string;
  /** A Dockerfile with the same result, for syntax that Debian 12's dockerd lacks. */
  readonly forDockerd?: string;
  readonly files?: Readonly<Record<string, string>>;
  /** A shell command that creates further files of the context. */
  readonly prepare?: string;
  readonly args?: Readonly<Record<string, string>>;
  readonly target?: string;
  /** The one input that differs in the second build: an argument, a file, or a text of the Dockerfile and its successor. */
  readonly change?: Pick<Project, "args" | "files"> & { readonly text?: readonly [string, string] };
}

/** The projects of projects.yml with their names. */
export function readProjects(): [string, Project][] {
  const text = readFileSync(join(projectRoot, "bench/builds/projects.yml"), "utf8");
  return Object.entries(parse(text) as Record<string, Project>);
}

/** A project after its change. */
export function changed(project: Project): Project {
  const {
    args,
    files,
    text: [old, next] = ["", ""],
  } = must(project.change, "the change of a project");
  return {
    ...project,
    args: { ...project.args, ...args },
    files: { ...project.files, ...files },
    dockerfile: project.dockerfile.replaceAll(old, next),
    ...defined({ forDockerd: project.forDockerd?.replaceAll(old, next) }),
  };
}

/** Writes a project to `folder/context`, and a compose file that builds the image $TAG from it. */
export async function writeProject(project: Project, folder: string): Promise<void> {
  const { dockerfile, files, prepare, args, target } = project;
  const context = join(folder, "context");
  for (const [name, text] of Object.entries({ ...files, Dockerfile: dockerfile })) {
    mkdirSync(dirname(join(context, name)), { recursive: true });
    writeFileSync(join(context, name), text);
  }
  if (prepare !== undefined) await runCommand("sh", ["-c", prepare], { cwd: context });
  const services = { app: { image: "$TAG", build: { context, args, target } } };
  writeFileSync(join(folder, "docker-compose.yml"), JSON.stringify({ services }));
}
