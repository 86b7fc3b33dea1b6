import type { Values } from "../../../support/changes/project.ts";
import { buildVariables, envFileValues, type Project, type Revisions } from "./project.ts";

/** What a deploy reads, besides the stored variables. */
export interface Inputs {
  readonly revisions: Revisions;
  readonly hasOverride: boolean;
  readonly hasEnvFile: boolean;
  readonly shell: Values;
  readonly buildArgs: Values;
}

export interface Store {
  /** What `env set` has stored. */
  readonly set: Values;
  /** The lines of the private `.env` that deploys have stored. `env unset` leaves "none" in their place. */
  readonly dotenv: Values;
}

/** The values that a service gets from a deploy with a build. The keys are those of an observation. */
export function evaluate(
  project: Project,
  service: string,
  inputs: Inputs,
  { set, dotenv }: Store,
): Values {
  const { env = [], config = [], secret = [], builder } = project.services[service] ?? {};
  const known: Values = {
    ...(inputs.hasEnvFile ? envFileValues(true) : dotenv),
    ...set,
    ...inputs.shell,
    MODE: "live",
    REVISION: String(inputs.revisions[service] ?? 0),
    CODE: String(inputs.revisions[builder ?? ""] ?? 0),
  };
  const places = {
    env: ["REVISION", ...env, ...(service === "web" && inputs.hasOverride ? ["MODE"] : [])],
    config: config.length > 0 ? ["REVISION", ...config] : [],
    secret,
    image: builder ? ["CODE", ...buildVariables] : [],
  };
  const entries = Object.entries(places).flatMap(([place, names]) =>
    names.map((name) => [
      `${place} ${name}`,
      (place === "image" && inputs.buildArgs[name]) || (known[name] ?? "none"),
    ]),
  );
  return Object.fromEntries(entries);
}

/** The entries of one place, such as "image", or of one variable. */
export function select(values: Values | undefined, word: string): Values {
  return Object.fromEntries(
    Object.entries(values ?? {}).filter(([key]) => key.split(" ").includes(word)),
  );
}

export function without(values: Values, name: string): Values {
  const { [name]: _, ...rest } = values;
  return rest;
}
