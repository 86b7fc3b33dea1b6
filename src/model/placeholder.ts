import { ClusterError, errorMessage } from "../base/errors.ts";
import { Budget, isOverBudget, type TemplateLimits } from "../base/template/budget.ts";
import { joinTexts, type TemplateFunction } from "../base/template/functions.ts";
import { Template } from "../base/template/template.ts";

/**
 * What all templates of one task may do together, in three shares. The leader fills in names for every task, so their
 * share is the smallest.
 */
export const templateLimits = {
  /** The hostname and the mounts. */
  names: { steps: 2_000, characters: 64 * 1024 },
  variables: { steps: 20_000, characters: 2 * 1024 * 1024 },
  /** Secrets and configs, whose own size comes on top. */
  files: { steps: 200_000, characters: 4 * 1024 * 1024 },
  /** The specs of one dry run together. */
  dryRun: { steps: 400_000, characters: 32 * 1024 * 1024 },
} as const satisfies Record<string, TemplateLimits>;

/** The steps that an error costs, because callers may go on after one. */
const failureSteps = 100;

export const overBudgetAdvice =
  "the templates of a service or a dry run share this limit, so use fewer or simpler ones";

/**
 * The values of the placeholders in a service, such as {{.Service.Name}} and {{.Task.Slot}} (`docker service create`).
 */
export interface PlaceholderContext {
  readonly Service: {
    readonly ID: string;
    readonly Name: string;
    readonly Labels: Readonly<Record<string, string>>;
  };
  readonly Node: {
    readonly ID: string;
    readonly Hostname: string;
    readonly Platform: { readonly Architecture: string; readonly OS: string };
  };
  readonly Task: { readonly ID: string; readonly Name: string; readonly Slot: string };
}

export interface FillerOptions {
  /** Further functions that the texts may call. */
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
  /** A budget that the texts share with those of other specs. */
  readonly whole?: Budget | undefined;
}

/**
 * Returns a function that fills in the placeholders of hostnames, environment variables, mounts, or secrets and configs
 * with a template driver. All its calls share `limits`. It throws INVALID_ARGUMENT.
 */
export function placeholderFiller(
  context: PlaceholderContext,
  limits: TemplateLimits,
  { functions = {}, whole }: FillerOptions = {},
): (text: string) => string {
  const budget = new Budget(limits, whole);
  // In a service, Docker's `join` takes the separator and then the texts. In `--format` it takes a list first.
  const join: TemplateFunction = (first, ...rest) =>
    typeof first === "string" ? joinTexts(rest, first, budget) : joinTexts(first, rest[0], budget);
  return (text) => {
    if (!text.includes("{{")) return text;
    try {
      return new Template(text, { budget, functions: { join, ...functions } }).render(context);
    } catch (error) {
      if (!isOverBudget(error)) budget.work(failureSteps);
      const shown = text.length > 100 ? `${text.slice(0, 99)}…` : text;
      const advice = isOverBudget(error) ? overBudgetAdvice : "use .Service, .Node or .Task";
      throw new ClusterError(
        "INVALID_ARGUMENT",
        `placeholders in "${shown}": ${errorMessage(error)}; ${advice}`,
        { cause: error },
      );
    }
  };
}

/** Fills in the placeholders of NAME=VALUE. A name that is no valid template stays as it is, as every name does in Docker. */
export function fillVariable(text: string, fill: (text: string) => string): string {
  try {
    return fill(text);
  } catch (error) {
    const valueStart = text.includes("=") ? text.indexOf("=") + 1 : text.length;
    if (isOverBudget(error) || !text.slice(0, valueStart).includes("{{")) throw error;
    return text.slice(0, valueStart) + fill(text.slice(valueStart));
  }
}

/** A context for the validation of placeholders before there is a task. Its texts are long enough for `index`. */
export function probeContext(labels: Readonly<Record<string, string>>): PlaceholderContext {
  const any = "x".repeat(64);
  return {
    Service: { ID: any, Name: any, Labels: labels },
    Node: { ID: any, Hostname: any, Platform: { Architecture: any, OS: any } },
    Task: { ID: any, Name: any, Slot: "1" },
  };
}
