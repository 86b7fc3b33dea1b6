import { type Mask, masksOf } from "../../api/syntax/variables/mask.ts";
import { errorMessage } from "../../base/errors.ts";
import { hasReason } from "../../client/routes/api-error.ts";
import {
  loadProject,
  loadProjectOffline,
  type UpOptions,
} from "../../operations/project/load-project.ts";
import type { Project } from "../../operations/project/project.ts";
import { checkoutOf } from "../../operations/project/read-variables.ts";
import { chooseServices } from "../../project/plan/choose-services.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { noContext } from "../../project/semantics/draft.ts";
import { readInputs } from "../../project/variables/read-inputs.ts";
import { storedNames } from "../../project/variables/stored-files.ts";
import type { OpenSession } from "../session.ts";

/** If the cluster does not respond in time, only the local files are used. */
const requestTimeoutMs = 10_000;

export interface DisplayConfig {
  readonly model: StackModel;
  readonly warnings: readonly string[];
  /** Hides the stored values. */
  readonly mask?: Mask;
}

/** Reads a project for `stack config`, including the variables and files stored in the cluster if it is reachable. */
export async function loadDisplayConfig(
  open: OpenSession,
  project: Project,
  flags: UpOptions,
  named: readonly string[],
): Promise<DisplayConfig> {
  const { stack } = project;
  const { session, values, warning } = mayNeedCluster(project)
    ? await tryFetchVariables(open, stack)
    : {};
  const isUnknownToCluster = !values || (values.Release === 0 && storedNames(values).length === 0);
  if (!session || isUnknownToCluster) {
    const { model, warnings } = loadProjectOffline(project, flags, named);
    return { model, warnings: warnings.concat(warning ?? []) };
  }
  const { model, warnings } = await loadProject(session, project, flags, named);
  const chosen = chooseServices({ stack, services: [], releases: [] }, model, named, {
    withDependencies: flags.deps ?? true,
  });
  const masks = masksOf(values.Hidden);
  return { model: chosen.model, warnings: warnings.map(masks.message), mask: masks.data };
}

/** Whether stored variables could affect the project: it uses variables or env files, or fails to load without them. */
function mayNeedCluster(project: Project): boolean {
  const context = { ...noContext, stack: project.stack, profiles: ["*"] };
  const { referenced, envFileUsers, problems } = readInputs(
    checkoutOf(project),
    { Stored: {} },
    context,
    false,
  );
  const variables = [...referenced].filter((name) => !/^(COMPOSE_|PWD$|HOME$)/.test(name));
  return variables.length + envFileUsers.length + problems.errors.length > 0;
}

async function tryFetchVariables(open: OpenSession, stack: string) {
  let isLocal = false;
  try {
    const session = open();
    isLocal = session.client.host.startsWith("unix://");
    const signal = AbortSignal.any([session.interrupted, AbortSignal.timeout(requestTimeoutMs)]);
    return { session, values: await session.client.variables.values(stack, { signal }) };
  } catch (error) {
    // No warning: a laptop without a context simply has no cluster.
    if (isLocal || hasReason(error, "unknown-route")) return {};
    return {
      warning: `this is the checkout alone, without what the cluster keeps for stack ${stack}: ${errorMessage(error)}`,
    };
  }
}
