import type { StoredJson, VariableJson } from "../../api/wire/variables.ts";
import { byText } from "../../base/lists.ts";
import type { RunningVariable } from "../../project/variables/recorded/running-variables.ts";
import { removedNames } from "../../project/variables/stored-files.ts";

/** What `skep env ls` knows about a stack. Only users who may deploy it can read more than names. */
export interface StackVariables {
  readonly variables: readonly VariableJson[];
  /** The names in the services' environments, for a user who cannot read `running`. */
  readonly envNames?: readonly string[];
  readonly stored?: StoredJson;
  readonly running?: readonly RunningVariable[];
  /** By variable: the services that do not yet run with its stored value. */
  readonly pending?: ReadonlyMap<string, readonly string[]>;
}

export interface VariableRow {
  readonly name: string;
  /** Undefined if the store has no value for it. */
  readonly variable: VariableJson | undefined;
  /** What has stored it: "set", "imported" or "deployed". Or "removed". */
  readonly stored: string;
  readonly source: string;
  readonly overrides: string;
  readonly pending: readonly string[];
}

/** One row for each variable that is stored, running or pending, sorted by name. */
export function variableRows({
  variables,
  envNames = [],
  stored,
  running = [],
  pending,
}: StackVariables): VariableRow[] {
  const marks = new Map(
    Object.entries(stored?.Imports?.Marks ?? {}).filter(([, mark]) => mark !== "reset"),
  );
  const usesByName = Map.groupBy(running, ({ name }) => name);
  const names = new Set([
    ...variables.map(({ Name }) => Name),
    ...envNames,
    ...(stored ? removedNames(stored) : []),
    ...usesByName.keys(),
    ...(pending?.keys() ?? []),
  ]);
  return [...names].sort(byText).map((name) => {
    const variable = variables.find(({ Name }) => Name === name);
    const uses = usesByName.get(name) ?? [];
    const isSet = stored ? Object.hasOwn(stored.Stored, name) : variable?.Files === undefined;
    return {
      name,
      variable,
      stored: marks.get(name) ?? (variable ? (isSet ? "set" : "imported") : ""),
      source: sourceText(uses),
      overrides: [...new Set(uses.flatMap(({ sources }) => sources.slice(1)))].join(", "),
      pending: pending?.get(name) ?? [],
    };
  });
}

// Names the services only if they take the variable from different sources.
function sourceText(uses: readonly RunningVariable[]): string {
  const bySource = [...Map.groupBy(uses, ({ sources }) => sources[0] ?? "")];
  return bySource
    .map(([source, sameSource]) => {
      const users = new Set(sameSource.map(({ name, service }) => service ?? `\${${name}}`));
      return bySource.length > 1 ? `${source} (${[...users].join(", ")})` : source;
    })
    .join("; ");
}
