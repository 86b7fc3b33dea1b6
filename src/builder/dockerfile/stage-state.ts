import { posix } from "node:path";
import { defined } from "../../base/defined.ts";
import { parseImageConfig } from "../../image/parse-image-config.ts";
import type { Action, Root, RunConfig } from "./plan.ts";
import { type Escape, splitPair } from "./words.ts";

/** What the instructions of a stage have set so far. They change it in place. */
export interface StageState {
  /** The fields of the configuration that are replaced as a whole. */
  config: RunConfig;
  author: string;
  /** What the image will have. */
  readonly env: Map<string, string>;
  readonly labels: Map<string, string>;
  readonly ports: Set<string>;
  readonly volumes: Set<string>;
  readonly triggers: string[];
  /** What steps see: `env` and the arguments. Of two with one name, the later instruction counts. */
  readonly variables: Map<string, string>;
  readonly argumentNames: Set<string>;
  /** Whether this very stage has a CMD, which ENTRYPOINT then leaves alone. */
  hasOwnCmd: boolean;
}

/** What the planning of one instruction works with. All of its functions throw INVALID_ARGUMENT. */
export interface StepScope {
  readonly state: StageState;
  readonly escapeCharacter: Escape;
  readonly buildArgs: ReadonlyMap<string, string>;
  /** The arguments before the first FROM, and the predefined ones. */
  readonly globals: ReadonlyMap<string, string>;
  expand(word: string): string;
  expandHeredoc(content: string): string;
  /** What a `from` of the instruction means, by the way it is written. "" is the build's context. */
  root(from: string): Root;
  warn(text: string): void;
}

export interface PlannedAction {
  readonly action: Action;
  /** The text of its entry in the image's history. */
  readonly createdBy: string;
}

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The state at the start of a stage on an image with this configuration, or on bare files if it is undefined. */
export function stateOfImage(rawConfig: unknown): StageState {
  const document = rawConfig ?? { rootfs: { diff_ids: [] }, config: { WorkingDir: "/" } };
  const { config: known, author = "" } = parseImageConfig(document);
  const fields = Object.entries((document as { config?: object | null }).config ?? {});
  const env = new Map(known.env.map(splitPair).map(([name, value = ""]) => [name, value]));
  if (!env.has("PATH")) env.set("PATH", defaultPath);
  return {
    config: {
      ...Object.fromEntries(fields.filter(([, value]) => value !== null)),
      User: known.user,
      WorkingDir: known.workingDir,
      Shell: known.shell ?? [],
      Cmd: known.cmd,
      Entrypoint: known.entrypoint,
    },
    author,
    env,
    labels: new Map(Object.entries(known.labels)),
    ports: new Set(known.exposedPorts),
    volumes: new Set(known.volumes),
    triggers: [...(known.onBuild ?? [])],
    variables: new Map(env),
    argumentNames: new Set(),
    hasOwnCmd: false,
  };
}

/** The state at the start of a stage that is based on another. It has that stage's arguments too. */
export function stateOfParent(parent: StageState): StageState {
  const variables = new Map([...parent.variables, ...parent.env]);
  return { ...structuredClone(parent), variables, hasOwnCmd: false };
}

/** The configuration of an image in this state, without empty fields. */
export function configOf({ config, env, labels, ports, volumes, triggers }: StageState): RunConfig {
  const { User, WorkingDir, Shell, Cmd, Entrypoint } = config;
  const keysOf = (set: ReadonlySet<string>) =>
    set.size === 0 ? undefined : Object.fromEntries([...set].map((key) => [key, {}]));
  const filled = <T extends { length: number }>(value?: T) => (value?.length ? value : undefined);
  return defined({
    ...config,
    User: filled(User),
    WorkingDir: filled(WorkingDir),
    Shell: filled(Shell),
    Cmd: filled(Cmd),
    Entrypoint: filled(Entrypoint),
    OnBuild: filled(triggers),
    Env: pairTexts(env),
    Labels: labels.size === 0 ? undefined : Object.fromEntries(labels),
    ExposedPorts: keysOf(ports),
    Volumes: keysOf(volumes),
  });
}

/** "NAME=value" for each entry. */
export function pairTexts(pairs: Iterable<readonly [string, string]>): string[] {
  return Array.from(pairs, ([name, value]) => `${name}=${value}`);
}

/** The words that run a command in the stage's shell. */
export function inShell({ config: { Shell } }: StageState, command: string): string[] {
  return [...(Shell?.length ? Shell : ["/bin/sh", "-c"]), command];
}

/** A clean absolute path. A relative one starts at the stage's working directory. */
export function absolutePath({ config }: StageState, path: string): string {
  return posix.resolve("/", config.WorkingDir ?? "", path);
}
