import type {
  InputsJson,
  StackValuesJson,
  ValuesJson,
} from "../../../../../src/api/wire/variables.ts";
import { noContext } from "../../../../../src/project/semantics/draft.ts";
import { readCheckout } from "../../../../../src/project/variables/read-checkout.ts";
import { importedFile } from "../../../../../src/project/variables/stored-files.ts";

export const context = { ...noContext, stack: "s" };
export const services = ["s_web", "s_api"];

const compose = `
services:
  web: { image: "web:\${TAG:-1}", environment: [DB, MODE=live] }
  api:
    build: { context: ., secrets: [key] }
    env_file:
      - { path: git.env, required: false }
      - { path: api.env, required: false }
      - { path: git-last.env, required: false }
secrets: { key: { environment: KEY } }`;

/** One deploy of a project with the services web and api. */
export interface Deploy {
  /** The checkout, "ann" by default. */
  readonly by?: string;
  readonly shell?: ValuesJson;
  /** The texts of the checkout's files. Git tracks those whose names begin with "git". */
  readonly files?: ValuesJson;
  readonly envFile?: string;
  readonly stored?: ValuesJson;
  readonly imported?: ValuesJson;
}

/** Reads the project as this deploy does, after a release with the inputs `last`. `store` replaces its own. */
export function readDeploy(deploy: Deploy, last?: InputsJson, store?: StackValuesJson) {
  const {
    by = "ann",
    shell = {},
    files = {},
    envFile = ".env",
    stored = {},
    imported = {},
  } = deploy;
  const checkout = {
    sources: [{ file: "compose.yaml", text: compose }],
    folder: "/p",
    folderInRepository: "",
    owner: by,
    isTracked: (path: string) => path.startsWith("/p/git"),
    lacksDotenv: files[envFile] === undefined,
    envFiles: [{ file: `/p/${envFile}`, text: files[envFile] ?? "" }],
    shell: (name: string) => shell[name],
    readBytes: () => undefined,
    readText: (path: string) => files[path.slice("/p/".length)],
  };
  const Files = Object.entries(imported).map(([path, text]) =>
    importedFile(path === ".env" ? "dotenv" : "env", path, text),
  );
  const cluster = {
    Stored: { ...(!shell["KEY"] && !files[envFile]?.includes("KEY") && { KEY: "k" }), ...stored },
    Imports: { Files, Marks: {} },
    Release: last ? 1 : 0,
    Hidden: [],
    ...(last && { Inputs: last }),
  };
  return readCheckout(checkout, store ?? cluster, () => context);
}

/** The inputs of the release after these deploys. */
export function inputsAfter(deploys: readonly Deploy[]): InputsJson | undefined {
  return deploys.reduce<InputsJson | undefined>(
    (last, deploy) => readDeploy(deploy, last).inputs,
    undefined,
  );
}
