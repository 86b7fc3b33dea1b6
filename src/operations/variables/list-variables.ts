import type { ListingFlags, Session } from "../../cli/session.ts";
import { printList } from "../../cli/session.ts";
import type { Column } from "../../cli/text/list.ts";
import { checkFormat } from "../../cli/text/list.ts";
import { formatAge, parseTime } from "../../client/text/units.ts";
import { noContext } from "../../project/semantics/draft.ts";
import { invalid } from "../../project/values/values.ts";
import { noInputs } from "../../project/variables/changed-inputs.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import { inputGroups, releasedServices } from "../../project/variables/recorded/input-groups.ts";
import { pendingVariables } from "../../project/variables/recorded/pending.ts";
import { runningVariables } from "../../project/variables/recorded/running-variables.ts";
import { storedNames } from "../../project/variables/stored-files.ts";
import { mayDeploy } from "../deploy/authorize.ts";
import { readNodeCapabilities } from "../project/load-project.ts";
import { warnIfUnknown } from "../stacks/object-names.ts";
import { listStackServices } from "../stacks/stack-state.ts";
import { type StackVariables, variableRows } from "./variable-rows.ts";

const columns: readonly Column[] = [
  ["NAME", "Name"],
  ["UPDATED", "Updated"],
  ["BY", "User"],
  ["FILES", "Files"],
  ["PENDING", "Pending"],
  ["STORED", "Stored"],
  ["SOURCE", "Source"],
  ["OVERRIDES", "Overrides"],
  ["UPDATED AT", "UpdatedAt", "hidden"],
];

/** Runs `skep env ls`. */
export async function listVariables(
  session: Session,
  findStack: () => Promise<string>,
  flags: ListingFlags,
): Promise<void> {
  checkFormat(flags.format);
  // The default is an empty prefix, which matches every name.
  const prefixes = (flags.filter ?? ["name="]).map((text) => {
    if (!text.startsWith("name=")) throw invalid("--filter", text, "key=value with the key name");
    return text.slice("name=".length);
  });
  const stack = await findStack();
  const variables = await session.client.variables.list(stack);
  if (variables.length === 0) await warnIfUnknown(session, "stack", stack);
  // Scripts pass the names of `--quiet` to `skep env unset`, so it lists only stored variables.
  const details = flags.quiet ? {} : await readDetails(session, stack);
  const rows = variableRows({ variables, ...details })
    .filter(({ name }) => prefixes.some((prefix) => name.startsWith(prefix)))
    .map(({ name, variable, pending, stored, source, overrides }) => [
      name,
      variable ? formatAge(session.now() - parseTime(variable.UpdatedAt)) : "",
      variable?.User ?? "",
      variable?.Files?.join(", ") ?? "",
      pending.join(", "),
      stored,
      source,
      overrides,
      variable?.UpdatedAt ?? "",
    ]);
  printList(session, columns, rows, flags);
}

async function readDetails(
  session: Session,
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
        : pendingVariables(groups, values, context),
  };
}
