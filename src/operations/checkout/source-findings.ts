import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { findingName } from "../../api/syntax/findings.ts";
import { movedPath } from "../../api/syntax/moved-path.ts";
import { isOwnSource, isSoleCheckout, senderOfRelease } from "../../project/checkout/checkout.ts";
import { consoleEditFindings } from "../../project/undo-checks/console-edits.ts";
import type { Finding } from "../../project/undo-checks/finding.ts";
import { dotenvsOf } from "../../project/variables/env-texts.ts";
import type { Redeploy } from "../../project/variables/recorded/build-records.ts";
import { composeFileHasEffect } from "../../project/variables/recorded/changed-sources.ts";
import { changedVariables } from "../../project/variables/recorded/changed-variables.ts";
import { gitOwner } from "../../project/variables/sources.ts";
import type { Project } from "../project/project.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";

/** A compose file or `--env-file` of an earlier deploy that this one does not read. */
export interface UnreadFile {
  /** Relative to the project's folder. */
  readonly path: string;
  /** It has been deleted or renamed. Another checkout's private file is merely missing. */
  readonly isGone: boolean;
  readonly hasEffect: boolean;
}

/** The compose file paths as recorded in a release: relative to the project folder, or "-" for stdin. */
export function composeFileNames({ folder, sources }: Project): string[] {
  return sources.map(({ file }) => (file === "-" ? file : relative(folder, file)));
}

/** How the files, and the sources of the variables of `services`, differ from those of the last deploy. */
export function compareSources(
  project: Project,
  { checkout, releases, place }: CheckoutDeploy,
  redeploy: Redeploy,
  services: readonly string[],
): { findings: Finding[]; unreadFiles: UnreadFile[] } {
  const absolute = (path: string) => resolve(project.folder, path);
  const last = releases.find(({ State, Files }) => State === "deployed" && Files.length > 0);
  const here = (path: string) => movedPath(path, last?.Place, place);
  const exists = (path: string) => existsSync(absolute(here(path)));
  const isOwn = (name: string) => isOwnSource(checkout, name);
  const isSole = isSoleCheckout(checkout, releases);
  const { findings, missedFiles } = changedVariables(redeploy, services, isSole);
  const isPrivate = (path: string) => checkout.wouldIgnore([absolute(here(path))]).size > 0;
  const composeFiles = (last?.Files ?? [])
    .filter((path) => !composeFileNames(project).includes(here(path)))
    .map((path) => ({
      path: here(path),
      isGone: !exists(path) && (isOwn(senderOfRelease(last?.Place)) || !isPrivate(path)),
      hasEffect: composeFileHasEffect(redeploy, path),
    }));
  const read = dotenvsOf(redeploy.reading.inputs.Files).map(({ Path }) => Path);
  const envFiles = redeploy.groups
    .flatMap(({ inputs }) => dotenvsOf(inputs.Files))
    .filter(({ Path }) => !read.includes(here(Path)))
    .map(({ Path, Owner }) => ({
      path: here(Path),
      isGone: !exists(Path) && (Owner === gitOwner || isOwn(Owner)),
      hasEffect: missedFiles.includes(Path),
    }));
  const { Files } = redeploy.reading.inputs;
  const edits = redeploy.groups
    .filter((group) => group.services.some((name) => services.includes(name)))
    .flatMap(({ inputs }) => consoleEditFindings(project.stack, inputs.Files, Files));
  return { findings: [...findings, ...edits], unreadFiles: [...composeFiles, ...envFiles] };
}

/** The findings for a one-off container that is built from the checkout. It makes no release for the leader to check. */
export function toolFindings(
  project: Project,
  checkoutDeploy: CheckoutDeploy,
  redeploy: Redeploy,
  service: string,
): Finding[] {
  const { findings, unreadFiles } = compareSources(project, checkoutDeploy, redeploy, [service]);
  const forgotten = unreadFiles.filter(({ isGone, hasEffect }) => hasEffect && !isGone);
  return [
    ...forgotten.map(
      ({ path }): Finding => ({
        kind: "file",
        name: findingName("file", path),
        text: `does not read ${path}, which the last deploy read`,
      }),
    ),
    ...findings,
  ];
}
