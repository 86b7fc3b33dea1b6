import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { StackValuesJson } from "../../api/wire/variables.ts";
import { decodeText } from "../../base/decode-text.ts";
import { checkoutName } from "../../client/connection/client-name.ts";
import { checkStackName } from "../../project/names.ts";
import type { Checkout } from "../../project/variables/read-checkout.ts";
import { publicNames } from "../../project/variables/read-inputs.ts";
import type { Session } from "../session.ts";
import { readOwnValues, readValues } from "../stacks/stored-values.ts";
import type { Project } from "./open-project.ts";
import { readBytes } from "./read-files.ts";

/** What the cluster adds to the files of a deploy. */
export interface DeployValues {
  /** Undefined if the swarm keeps no variables. */
  readonly values: StackValuesJson | undefined;
  /** The names of the variables that the stack takes from another one. */
  readonly copied: readonly string[];
  readonly lines: readonly string[];
}

/** Reads the stack's variables, and for its first deploy those of the stack `from`. The session hides them from now on. */
export async function deployValues(
  session: Session,
  { stack, sources }: Project,
  from: string | undefined,
): Promise<DeployValues> {
  if (from !== undefined) checkStackName(from);
  const own = await readOwnValues(session, stack);
  session.hide?.(own?.Hidden ?? []);
  if (from === undefined || own?.Release) return { values: own, copied: [], lines: [] };
  const other = await readValues(session, from);
  if (other === undefined)
    throw new Error("--env-from needs Skep 0.5.0; upgrade the managers first");
  const { Stored, Inputs, Compose, Release } = other;
  if (Release === 0 && Object.keys(Stored).length === 0)
    throw new Error(
      `--env-from: stack ${from} has neither variables nor a release; \`skep env set -p ${from} KEY=VALUE\` gives it a variable`,
    );
  const known = publicNames(
    stack,
    sources.map(({ text }) => text),
    Stored,
  );
  session.hide?.(
    Object.entries(Stored).flatMap(([name, value]) => (known.includes(name) ? [] : value)),
  );
  const copied = Object.keys(Stored).filter((name) => !Object.hasOwn(own?.Stored ?? {}, name));
  const values = {
    Stored: { ...Stored, ...own?.Stored },
    Release: 0,
    Hidden: [],
    ...(Compose && { Compose }),
    // The new stack has no file of anybody's yet.
    ...(Inputs && {
      Inputs: { ...Inputs, Files: Inputs.Files.map((file) => ({ ...file, Owner: "" })) },
    }),
  };
  const line = `Stack ${stack} starts with the variables of stack ${from}: ${copied.join(", ") || "none is stored"}`;
  return { values, copied, lines: [line] };
}

/** The project with the environment and the files of this machine. */
export function checkoutOf({ sources, folder, envFiles = [], variables }: Project): Checkout {
  const shell = new Map(Object.entries({ ...process.env, ...variables }));
  const root = repositoryOf(folder) ?? folder;
  return {
    sources,
    folder,
    envFiles,
    readBytes,
    shell: (name) => shell.get(name),
    readText(path) {
      const bytes = readBytes(path);
      return bytes && decodeText(bytes, path);
    },
    lacksDotenv:
      envFiles.length > 0 &&
      envFiles.every(
        ({ file, text }) => text === "" && (!existsSync(file) || existsSync(`${file}/`)),
      ),
    folderInRepository: relative(root, folder),
    owner: checkoutName(root),
  };
}

function repositoryOf(folder: string): string | undefined {
  if (existsSync(join(folder, ".git"))) return folder;
  return folder === dirname(folder) ? undefined : repositoryOf(dirname(folder));
}
