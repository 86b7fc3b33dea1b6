import { join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import type { InputsJson } from "../../../api/wire/variables.ts";
import { must } from "../../../base/assert.ts";
import { groupBy } from "../../../base/lists.ts";
import { shellWord } from "../../../base/shell-word.ts";
import { scopedName } from "../../names.ts";
import { abbreviateNames, type Finding } from "../../undo-checks/finding.ts";
import { dotenvsOf, isDotenvFile, valuesIn, withoutNames } from "../env-texts.ts";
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

/** Reports if this deploy reads different compose files from the `last` deploy. Renamed files do not count. */
export function changedComposeFiles(
  last: Pick<ReleaseJson, "Files" | "Place"> | undefined,
  { Files: files, Place }: Pick<ReleaseJson, "Files" | "Place">,
  exists: Exists,
): Finding[] {
  if (!last?.Files.length) return [];
  // The project may have moved within its repository, so make the recorded paths relative to its current folder.
  const lastPlace = last.Place;
  const areBothInGit = lastPlace?.RepositoryMarks.length && Place?.RepositoryMarks.length;
  const lastFolder = areBothInGit
    ? relative(`/${Place.FolderInRepository}`, `/${lastPlace.FolderInRepository}`)
    : "";
  const previous = last.Files.map((file) => (file === "-" ? file : join(lastFolder, file)));
  const isSame =
    previous.length === files.length &&
    previous.every((file, index) => file === files[index] || !exists(file));
  if (isSame) return [];
  const text = `reads ${abbreviateNames(files)}, but the last deploy read ${abbreviateNames(previous)}; to do as before, give ${flagsText("-f", previous)}`;
  return [{ kind: "sources", text }];
}

/** Reports variables of the `deployed` services whose source (shell or env file) and value have both changed. */
export function changedVariableSources(
  { reading, groups }: Redeploy,
  deployed: readonly string[],
  exists: Exists,
): Finding[] {
  const changes = groups.flatMap(({ inputs, services }) => {
    const group = { inputs, services: services.filter((name) => deployed.includes(name)) };
    return group.services.length > 0 && hasComposeFiles(inputs)
      ? sourceChangesIn(group, reading, exists)
      : [];
  });
  return [...groupBy(changes, ({ from, to }) => `${from.title}; ${to.title}`).values()].map(
    (similar) => {
      const { from, to, envFiles } = must(similar[0], "a variable");
      const names = [...new Set(similar.map(({ name }) => name))];
      const summary =
        to.kind === "none"
          ? `has no value for ${abbreviateNames(names)}`
          : `takes ${abbreviateNames(names)} from ${to.title}`;
      const advice = restoreAdvice(reading.context.stack, names, { from, to, envFiles });
      return {
        kind: "sources",
        text: `${summary}, which the last deploy took from ${from.title}; ${advice}`,
      };
    },
  );
}

/** Reports services that are now built without a `--build-arg` that their previous build had. */
export function droppedBuildArguments(
  { reading, groups }: Redeploy,
  { buildArgsByService }: BuildOutcome,
): Finding[] {
  const buildable = reading.model.services.flatMap(({ name, build }) =>
    build ? scopedName(reading.context.stack, name) : [],
  );
  // The first group is that of the last deploy.
  return (groups[0].inputs.Builds?.Services ?? []).flatMap(({ Name, Arguments }): Finding | [] => {
    const dropped = Arguments.filter(
      (name) => buildArgsByService.get(Name)?.includes(name) === false,
    );
    if (dropped.length === 0 || !buildable.includes(Name)) return [];
    const text = `builds ${Name} without ${flagsText("--build-arg", dropped)}, which the last deploy had; give it again, or keep the image with --no-build`;
    return { kind: "sources", text };
  });
}

interface Source {
  readonly kind: "shell" | "stored" | "file" | "none";
  readonly title: string;
}

function restoreAdvice(
  stack: string,
  names: readonly string[],
  { from, to, envFiles }: { from: Source; to: Source; envFiles: readonly string[] },
): string {
  if (from.kind === "shell")
    return `set it in the shell again, or store it with \`skep env set -p ${stack} ${names[0]}\``;
  if (to.kind === "shell") return `to do as before, run \`unset ${names.join(" ")}\``;
  return `to do as before, give ${flagsText("--env-file", envFiles)}`;
}

function sourceChangesIn(group: InputGroup, reading: Redeploy["reading"], exists: Exists) {
  const { stack } = reading.context;
  // Changes made with `skep env` since the last deploy are intentional, so apply them to the baseline.
  const previous = withStoredValues(stack, group.inputs, reading.inputs);
  const envFiles = envFilesOf(previous);
  const hasOtherFiles = !areSameEnvFiles(envFiles, envFilesOf(reading.inputs), exists);
  const [previousSource, source] = [sourcesIn(stack, previous), sourcesIn(stack, reading.inputs)];
  const changes = [...reading.referenced].flatMap((name) => {
    const [from, to] = [previousSource(name), source(name)];
    const isSuspect =
      from.kind === "shell" || (from.kind === "file" && (to.kind === "shell" || hasOtherFiles));
    return isSuspect && from.title !== to.title ? { name, from, to, envFiles } : [];
  });
  if (changes.length === 0) return [];
  // Re-read the recorded files with each new value, and report only the variables that change a service.
  const context = replayContext(group, reading.context);
  const before = replay(previous, context);
  const buildSecretNames = before.model.services.flatMap((service) =>
    secretVariables(before.model, service),
  );
  return changes.filter(({ name }) => {
    const value = reading.variables(name);
    if (value === before.variables(name)) return false;
    const after = replay(withValue(previous, name, value), context);
    // Build secrets such as tokens differ between checkouts, so ignore their effect on the build.
    const part = buildSecretNames.includes(name) ? runtimePart : wholeService;
    return differingServices(stack, group.services, [before.model, after.model], part).length > 0;
  });
}

function envFilesOf({ Files }: InputsJson): string[] {
  return dotenvsOf(Files).map(({ Path }) => Path);
}

// Pipes and temporary files get a new path each time, so a vanished path outside the project matches any outside path.
function areSameEnvFiles(
  previous: readonly string[],
  files: readonly string[],
  exists: Exists,
): boolean {
  const isOutside = (path = "") => path.startsWith("../");
  return isDeepStrictEqual(
    previous.map((path, index) =>
      isOutside(path) && isOutside(files[index]) && !exists(path) ? files[index] : path,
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
    isDotenvFile(file) ? { ...file, Text: withoutNames(file.Text, [name]) } : file,
  );
  return { ...inputs, Shell, Files };
}

function flagsText(flag: string, values: readonly string[]): string {
  return `\`${values.map((value) => `${flag} ${shellWord(value)}`).join(" ")}\``;
}
