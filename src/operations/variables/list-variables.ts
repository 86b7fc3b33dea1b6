import { noContext } from "../../project/semantics/draft.ts";
import { noInputs } from "../../project/variables/changed-inputs.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import { withDrift } from "../../project/variables/recorded/drift.ts";
import { inputGroups, releasedServices } from "../../project/variables/recorded/input-groups.ts";
import { pendingVariables } from "../../project/variables/recorded/pending.ts";
import { runningVariables } from "../../project/variables/recorded/running-variables.ts";
import { storedNames } from "../../project/variables/stored-files.ts";
import { mayDeploy } from "../deploy/authorize.ts";
import { readNodeCapabilities } from "../project/load-project.ts";
import type { OperationSession } from "../session.ts";
import { warnIfUnknown } from "../stacks/object-names.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import { type StackVariables, type VariableRow, variableRows } from "./variable-rows.ts";

/** The stored variables of a stack. Unless `onlyStored` is set, also the running ones, and what is pending. */
export async function listVariables(
  session: OperationSession,
  stack: string,
  { onlyStored = false } = {},
): Promise<VariableRow[]> {
  const variables = await session.client.variables.list(stack);
  if (variables.length === 0) await warnIfUnknown(session, "stack", stack);
  return variableRows({ variables, ...(!onlyStored && (await readDetails(session, stack))) });
}

async function readDetails(
  session: OperationSession,
  stack: string,
): Promise<Omit<StackVariables, "variables">> {
  // Reading a release's inputs requires the right to deploy the stack.
  if (!(await mayDeploy(session, stack))) {
    const services = await listStackServices(session, stack);
    const env = services.flatMap(({ Spec }) => Spec.TaskTemplate?.ContainerSpec?.Env ?? []);
    return { envNames: env.map((variable) => variable.replace(/=.*/s, "")) };
  }
  const [values, releases, stackServices, capabilities] = await Promise.all([
    session.client.variables.values(stack).then(withCopiesInStore),
    session.client.releases.list(stack),
    listStackServices(session, stack),
    readNodeCapabilities(session),
  ]);
  const deployedSpecs = releasedServices(releases, stackServices).map(({ Spec }) => Spec);
  const groups = inputGroups(
    values.Inputs ?? noInputs,
    deployedSpecs.map(({ Name }) => Name),
  );
  const context = { ...noContext, ...capabilities, stack, deployedSpecs };
  const specs = stackServices.map(({ Spec }) => Spec);
  return {
    stored: values,
    running: runningVariables(groups, specs, context),
    pending:
      deployedSpecs.length === 0
        ? new Map(storedNames(values).map((name) => [name, ["first deploy"]]))
        : withDrift(pendingVariables(groups, values, context), groups, deployedSpecs, context),
  };
}
