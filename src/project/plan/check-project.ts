import { existsSync } from "node:fs";
import { join } from "node:path";
import { findingName } from "../../api/syntax/findings.ts";
import { programOf } from "../../api/syntax/image-program.ts";
import { movedPath } from "../../api/syntax/moved-path.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { ProjectPlaceJson, ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { fewNames } from "../../base/lists.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { serviceSpecOf } from "../specs/stack-service.ts";
import { withImageNames } from "./plan-builds.ts";
import { compareProjects, type ServiceTraits } from "./same-project.ts";

/** The state of a stack at the start of a deploy, before anything is built. */
export interface RunningStack {
  readonly stack: string;
  readonly services: readonly ServiceJson[];
  /** Newest first. */
  readonly releases: readonly ReleaseJson[];
}

/** A finding of the change guard: the folder's name is about to choose the wrong stack. */
export interface StackFinding {
  readonly kind: "stack";
  readonly name: string;
  readonly text: string;
}

/**
 * Guards against name collisions when the stack name defaults to the folder name. Throws if a different project runs
 * under that name. A similar one from another repository is a finding, and any other doubt is a warning.
 */
export function checkSameProject(
  { stack, services, releases }: RunningStack,
  model: StackModel,
  place: ProjectPlaceJson,
): { readonly warning?: string; readonly finding?: StackFinding } {
  const successful = releases.filter(({ State }) => State === "deployed");
  const last = (successful.length > 0 ? successful : releases).find(({ Place }) => Place);
  const lastPlace = last?.Place;
  const running = services.map(({ Spec }) => traitsOf(stack, Spec));
  const next = draftSpecs(stack, model).map((spec) => traitsOf(stack, spec));
  const verdict = compareProjects(
    { place: lastPlace, services: running },
    { place, services: next },
  );
  if (verdict === "same") return {};
  const namesShownMax = 10;
  const names = running.slice(0, namesShownMax).map(({ name }) => name);
  const prefix = `the stack ${stack} is named after this folder only, and runs ${names.join(", ")}${lastPlace ? ` from ${lastPlace.Folder}` : ""}`;
  const advice = `give this one a name of its own with -p NAME or \`name\` in the compose file, or use -p ${stack} to replace that one and take its volumes`;
  if (verdict === "other" || (last !== undefined && isStillInRepository(last, place, existsSync)))
    throw new Error(`${prefix}, which is another project; ${advice}`);
  if (lastPlace === undefined || !haveOtherRoots(lastPlace, place))
    return {
      warning: `${prefix}; if that is another project, give this one a name of its own with -p NAME`,
    };
  const text = `replaces the project of another repository, in ${lastPlace.Folder}, which is also named ${stack}; ${advice}`;
  return { finding: { kind: "stack", name: findingName("stack", stack), text } };
}

/** A project that is about to become a new stack, named after its folder. */
export interface NewStack {
  readonly stack: string;
  readonly place: ProjectPlaceJson;
  /** Such as "ann@laptop:/home/ann/shop". */
  readonly checkout: string;
  /** Without the stack's prefix. */
  readonly serviceNames: readonly string[];
  exists(path: string): boolean;
}

/** Reports if the project already runs as another stack. `releases` spans all stacks, newest first. */
export function secondStackFindings(
  project: NewStack,
  releases: readonly ReleaseJson[],
): StackFinding[] {
  const { stack } = project;
  const deployed = releases.filter(({ State, Place }) => State === "deployed" && Place);
  const current = [...Map.groupBy(deployed, ({ Stack }) => Stack).values()].flatMap(
    ([newest]) => newest ?? [],
  );
  const others = current.flatMap((release) => (isOfProject(release, project) ? release.Stack : []));
  if (others.length === 0) return [];
  const text = `makes a second stack ${stack} with empty volumes, named after this folder, although the project runs as ${fewNames(others)}; write \`name: ${others[0]}\` into the compose file, or use -p ${stack} for a copy`;
  return [{ kind: "stack", name: findingName("stack", stack), text }];
}

/** The service specs of a model, without the image, secret and config IDs that come from builds and the cluster. */
export function draftSpecs(stack: string, original: StackModel): ServiceSpecJson[] {
  const model = withImageNames(stack, original);
  const ids = { secrets: new Map(), configs: new Map() };
  return model.services.map((service) => serviceSpecOf(stack, service, model, ids));
}

// A release is of this project if it has the same place in the repository. It also is if its compose file has vanished
// from this repository or from this machine, and it has the same services.
function isOfProject(release: ReleaseJson, project: NewStack): boolean {
  const { Stack, Place, Files, Services } = release;
  const { place, checkout, serviceNames, exists } = project;
  if (Place === undefined) return false;
  const names = Services.flatMap(({ Name, Action }) => (Action === "remove" ? [] : Name));
  const hasSameServices =
    names.length > 0 && names.every((name) => serviceNames.includes(name.slice(Stack.length + 1)));
  if (isSameRepository(Place, place))
    return (
      Place.FolderInRepository === place.FolderInRepository ||
      (hasSameServices && !isStillInRepository(release, place, exists))
    );
  // The jobs of CI share a name, but no machine.
  const machineOf = (name = "") => /^[^:]+@[^:]+:/.exec(name)?.[0];
  const machine = machineOf(checkout);
  const isFromHere = machine !== undefined && machineOf(Place.Checkout?.Name) === machine;
  const isOutsideGit = Place.RepositoryMarks.length === 0;
  return (
    isOutsideGit && isFromHere && hasSameServices && !exists(join(Place.Folder, Files[0] ?? ""))
  );
}

// Whether the release's compose file still exists at its recorded path. If so, the project has not moved: the
// repository contains two projects.
function isStillInRepository(
  { Place, Files: [file] }: ReleaseJson,
  here: ProjectPlaceJson,
  exists: NewStack["exists"],
): boolean {
  if (!file || !Place || !isSameRepository(Place, here)) return false;
  return exists(join(here.Folder, movedPath(file, Place, here)));
}

// The marks are fingerprints of a git repository. Its clones share at least one.
function isSameRepository(a: ProjectPlaceJson, b: ProjectPlaceJson): boolean {
  return a.RepositoryMarks.some((mark) => b.RepositoryMarks.includes(mark));
}

// A remote can be renamed, so only the first commits prove that two repositories differ.
function haveOtherRoots(a: ProjectPlaceJson, b: ProjectPlaceJson): boolean {
  const hasRoot = ({ RepositoryMarks }: ProjectPlaceJson) =>
    RepositoryMarks.some((mark) => mark.startsWith("root:"));
  return hasRoot(a) && hasRoot(b) && !isSameRepository(a, b);
}

function traitsOf(stack: string, { Name, Labels, TaskTemplate }: ServiceSpecJson): ServiceTraits {
  const { Image = "", Command = [], Args = [] } = TaskTemplate.ContainerSpec ?? {};
  return {
    name: Name.slice(stack.length + 1),
    program: programOf(Labels[imageLabel] ?? Image, stack),
    command: [...Command, ...Args].join(" "),
  };
}
