import { join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import type { InputsJson } from "../../../api/wire/variables.ts";
import { must } from "../../../base/assert.ts";
import { groupBy } from "../../../base/lists.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { scopedName } from "../../names.ts";
import { type Finding, someOf } from "../../undoing/finding.ts";
import { dotenvsOf, valuesIn, withoutNames } from "../env-texts.ts";
import { overridesOf } from "../stored-files.ts";
import type { BuildOutcome, Redeploy } from "./build-records.ts";
import { secretVariables } from "./build-records.ts";
import type { InputGroup } from "./input-groups.ts";
import { withStoredValues } from "./input-groups.ts";
import {
  differingServices,
  hasComposeFiles,
  replay,
  replayContext,
  runtimePart,
  wholeService,
} from "./replay.ts";

/** Whether the checkout has a file. The path is relative to the project's folder. */
type Exists = (path: string) => boolean;

/** Pure: a finding if a deploy reads other compose files than the `last` one. A file that was renamed is no other. */
export function changedComposeFiles(
  last: Pick<ReleaseJson, "Files" | "Place"> | undefined,
  { Files: files, Place }: Pick<ReleaseJson, "Files" | "Place">,
  exists: Exists,
): Finding[] {
  if (!last?.Files.length) return [];
  const [from = "", to = ""] =
    last.Place?.RepositoryMarks.length && Place?.RepositoryMarks.length
      ? [last.Place.FolderInRepository, Place.FolderInRepository]
      : [];
  const former = last.Files.map((file) =>
    file === "-" ? file : join(relative(`/${to}`, `/${from}`), file),
  );
  const isSame =
    former.length === files.length &&
    former.every((file, at) => file === files[at] || !exists(file));
  if (isSame) return [];
  const text = `reads ${someOf(files)}, but the last deploy read ${someOf(former)}; to do as before, give ${flagsText("-f", former)}`;
  return [{ kind: "sources", text }];
}

/** Pure: findings for the variables that the `deployed` services now get from another source, with another value. */
export function changedVariableSources(
  { reading, groups }: Redeploy,
  deployed: readonly string[],
  exists: Exists,
): Finding[] {
  const moves = groups.flatMap(({ inputs, services }) => {
    const group = { inputs, services: services.filter((name) => deployed.includes(name)) };
    return group.services.length > 0 && hasComposeFiles(inputs)
      ? movesIn(group, reading, exists)
      : [];
  });
  return [...groupBy(moves, ({ from, to }) => `${from.title}; ${to.title}`).values()].map(
    (alike) => {
      const { from, to, envFiles } = must(alike[0], "a variable");
      const names = [...new Set(alike.map(({ name }) => name))];
      const fact =
        to.kind === "none"
          ? `has no value for ${someOf(names)}`
          : `takes ${someOf(names)} from ${to.title}`;
      const advice =
        from.kind === "shell"
          ? `set it in the shell again, or store it with \`skep env set -p ${reading.context.stack} ${names[0]}\``
          : to.kind === "shell"
            ? `to do as before, run \`unset ${names.join(" ")}\``
            : `to do as before, give ${flagsText("--env-file", envFiles)}`;
      return {
        kind: "sources",
        text: `${fact}, which the last deploy took from ${from.title}; ${advice}`,
      };
    },
  );
}

/** Pure: findings for the services that are built without a `--build-arg` that their image had. */
export function droppedBuildArguments(
  { reading, groups }: Redeploy,
  { built }: BuildOutcome,
): Finding[] {
  const buildable = reading.model.services.flatMap(({ name, build }) =>
    build ? scopedName(reading.context.stack, name) : [],
  );
  return (groups[0].inputs.Builds?.Services ?? []).flatMap(({ Name, Arguments }): Finding | [] => {
    const dropped = Arguments.filter((name) => built.get(Name)?.includes(name) === false);
    if (dropped.length === 0 || !buildable.includes(Name)) return [];
    const text = `builds ${Name} without ${flagsText("--build-arg", dropped)}, which the last deploy had; give it again, or keep the image with --no-build`;
    return { kind: "sources", text };
  });
}

interface Source {
  readonly kind: "shell" | "stored" | "file" | "none";
  readonly title: string;
}

function movesIn(group: InputGroup, reading: Redeploy["reading"], exists: Exists) {
  const { stack } = reading.context;
  // What `skep env` has changed since is intended.
  const former = withStoredValues(stack, group.inputs, reading.inputs);
  const envFiles = envFilesOf(former);
  const hasOtherFiles = !areSameEnvFiles(envFiles, envFilesOf(reading.inputs), exists);
  const [formerSource, source] = [sourcesIn(stack, former), sourcesIn(stack, reading.inputs)];
  const moves = [...reading.asked].flatMap((name) => {
    const [from, to] = [formerSource(name), source(name)];
    const isSuspect =
      from.kind === "shell" || (from.kind === "file" && (to.kind === "shell" || hasOtherFiles));
    return isSuspect && from.title !== to.title ? { name, from, to, envFiles } : [];
  });
  if (moves.length === 0) return [];
  const context = replayContext(group, reading.context);
  const before = replay(former, context);
  const tokens = before.model.services.flatMap((service) => secretVariables(before.model, service));
  return moves.filter(({ name }) => {
    const value = reading.variables(name);
    if (value === before.variables(name)) return false;
    const after = replay(withValue(former, name, value), context);
    const part = tokens.includes(name) ? runtimePart : wholeService;
    return differingServices(stack, group.services, [before.model, after.model], part).length > 0;
  });
}

function envFilesOf({ Files }: InputsJson): string[] {
  return dotenvsOf(Files).map(({ Path }) => Path);
}

// Pipes and temporary files have another name each time.
function areSameEnvFiles(
  former: readonly string[],
  files: readonly string[],
  exists: Exists,
): boolean {
  const isOutside = (path = "") => path.startsWith("../");
  return isDeepStrictEqual(
    former.map((path, at) =>
      isOutside(path) && isOutside(files[at]) && !exists(path) ? files[at] : path,
    ),
    files,
  );
}

function sourcesIn(stack: string, inputs: InputsJson): (name: string) => Source {
  const overrides = overridesOf(inputs, stack);
  const files = dotenvsOf(inputs.Files).map(({ Path, Text }) => ({ Path, values: valuesIn(Text) }));
  return (name) => {
    if (Object.hasOwn(inputs.Shell, name)) return { kind: "shell", title: "the shell" };
    if (Object.hasOwn(overrides, name)) return { kind: "stored", title: "the stored variables" };
    const file = files.findLast(({ values }) => values.has(name));
    return file ? { kind: "file", title: file.Path } : { kind: "none", title: "" };
  };
}

function withValue(inputs: InputsJson, name: string, value: string | undefined): InputsJson {
  const { [name]: _, ...Shell } = inputs.Shell;
  if (value !== undefined) return { ...inputs, Shell: { ...Shell, [name]: value } };
  const Files = inputs.Files.map((file) =>
    file.Kind.startsWith("dotenv") ? { ...file, Text: withoutNames(file.Text, [name]) } : file,
  );
  return { ...inputs, Shell, Files };
}

function flagsText(flag: string, values: readonly string[]): string {
  return `\`${values.map((value) => `${flag} ${shellWord(value)}`).join(" ")}\``;
}
