import { posix } from "node:path";
import { findingName } from "../../../api/syntax/findings.ts";
import { shellWord } from "../../../base/shell-word.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseInputs } from "../../../gen/skep/ReleaseInputs.ts";
import type { ReleaseOrigin } from "../../../gen/skep/ReleaseOrigin.ts";
import { specName } from "../../../model/object-name.ts";
import { hasSucceeded } from "../../../model/releases.ts";
import { pathFrom } from "../../deploys/manager/releases/compose-paths.ts";
import type { Finding } from "./finding.ts";

type Request = Pick<CreateReleaseRequest, "stack" | "origin" | "checkoutFacts" | "services">;
type Inputs = Pick<ReleaseInputs, "files" | "imports">;

/** `path` is relative to the project's folder. `text` is undefined if it is not recorded. */
interface SourceFile {
  readonly path: string;
  readonly text: string | undefined;
}

/**
 * Reports each compose file and `--env-file` of the last deploy that this one does not read, unless it is renamed or has
 * no effect. A request that names no files, such as one of `skep env` or the console's editor, drops none.
 */
export function droppedFileFindings(request: Request, releases: readonly Release[]): Finding[] {
  const { stack, origin } = request;
  const origins = releases.filter(hasSucceeded).flatMap((release) => release.origin ?? []);
  const last = origins.find(({ files }) => files.length > 0);
  if (!origin?.files.length || last === undefined) return [];
  const compare = (flag: string, recorded: readonly SourceFile[], now: readonly SourceFile[]) => {
    const before = recorded.map((file) => ({ ...file, path: pathFrom(file.path, last, origin) }));
    const flags = before.map(({ path }) => `${flag} ${shellWord(path)}`).join(" ");
    return droppedPaths(before, now, request).map(
      (path): Finding => ({
        kind: "file",
        name: findingName("file", path),
        stack,
        service: "",
        text: `this deploy does not read ${path}, which the last deploy read`,
        advice: `to do as before, give \`${flags}\``,
      }),
    );
  };
  const findings = [
    ...compare("-f", composeFiles(last), composeFiles(origin)),
    ...recordedInputs(origins[0], request).flatMap((inputs) =>
      origin.inputs ? compare("--env-file", envFiles(inputs), envFiles(origin.inputs)) : [],
    ),
  ];
  return findings.filter(({ name }, at) => findings.findIndex((f) => f.name === name) === at);
}

function droppedPaths(
  before: readonly SourceFile[],
  now: readonly SourceFile[],
  { origin, checkoutFacts }: Request,
): string[] {
  const { goneFiles = [], ineffectiveFiles = [] } = checkoutFacts ?? {};
  const without = (files: readonly SourceFile[], others: readonly SourceFile[]) =>
    files.filter(({ path }) => !others.some((other) => other.path === path));
  // Pipes and temporary files get a new path each time.
  const isOutside = ({ path }: SourceFile) =>
    path === "-" || posix.join(origin?.place?.folderInRepository ?? "", path).startsWith("../");
  const isRenamed = (from: SourceFile, to: SourceFile) =>
    goneFiles.includes(from.path) ||
    (from.text !== undefined && from.text === to.text) ||
    (isOutside(from) && isOutside(to));
  const added = without(now, before);
  const dropped: string[] = [];
  for (const file of without(before, now)) {
    // Each new file stands in for one old file at most.
    const index = added.findIndex((candidate) => isRenamed(file, candidate));
    if (index >= 0) added.splice(index, 1);
    else if (file.text !== "" && !ineffectiveFiles.includes(file.path)) dropped.push(file.path);
  }
  return dropped;
}

function composeFiles({ files, inputs }: ReleaseOrigin): SourceFile[] {
  const textOf = (path: string) =>
    inputs?.files.find(
      (file) => file.kind === "compose" && file.path === posix.join(inputs.folder, path),
    )?.text;
  return files.map((path) => ({ path, text: textOf(path) }));
}

// A private file's text is in the snapshot of the store. Beside parts, "dotenv" is their merge.
function envFiles({ files, imports }: Inputs): SourceFile[] {
  const parts = files.filter(({ kind }) => kind === "dotenv-part");
  return (parts.length > 0 ? parts : files.filter(({ kind }) => kind === "dotenv")).map(
    ({ path, text }) => ({
      path,
      text: text || (imports?.files.find((file) => file.path === path)?.text ?? ""),
    }),
  );
}

// The inputs from which the request's services were last deployed. They differ after a deploy of only some services.
function recordedInputs(current: ReleaseOrigin | undefined, { services }: Request): Inputs[] {
  const groups = current?.inputs?.earlier?.groups ?? [];
  const inputsOf = (name: string) =>
    groups.find((group) => group.services.includes(name)) ?? current?.inputs ?? [];
  return [...new Set(services.flatMap(({ spec }) => inputsOf(specName(spec))))];
}
