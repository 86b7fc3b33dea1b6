import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import type { Finding } from "../../project/undo-checks/finding.ts";
import type { Redeploy } from "../../project/variables/recorded/build-records.ts";
import { changedComposeFiles } from "../../project/variables/recorded/changed-sources.ts";
import { changedVariableSources } from "../../project/variables/recorded/changed-variables.ts";
import { deployerOf } from "../../project/variables/source-findings.ts";
import type { Project } from "../project/open-project.ts";
import type { CheckoutDeploy } from "./open-checkout.ts";

/** The compose file paths as recorded in a release: relative to the project folder, or "-" for stdin. */
export function composeFileNames({ folder, sources }: Project): string[] {
  return sources.map(({ file }) => (file === "-" ? file : relative(folder, file)));
}

/** How the compose files, and the sources of the variables of `services`, differ from those of the last deploy. */
export function sourceFindings(
  project: Project,
  { checkout, releases, place }: CheckoutDeploy,
  redeploy: Redeploy,
  services: readonly string[],
): Finding[] {
  const exists = (path: string) => existsSync(resolve(project.folder, path));
  const last = releases.find(({ State, Files }) => State === "deployed" && Files.length > 0);
  return [
    ...changedComposeFiles(last, { Files: composeFileNames(project), Place: place }, exists),
    ...changedVariableSources(
      redeploy,
      services,
      deployerOf(checkout, releases, redeploy.groups[0].inputs.Files),
      exists,
    ),
  ];
}
