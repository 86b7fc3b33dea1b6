import { ClusterError, errorMessage } from "../base/errors.ts";
import { commonFunctions, type TemplateFunction } from "../base/template/functions.ts";
import { Template } from "../base/template/template.ts";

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

/**
 * Fills in the placeholders of a hostname, an environment variable, a mount, or a secret or config with a template
 * driver. `functions` adds functions that the text may call. Throws INVALID_ARGUMENT.
 */
export function fillPlaceholders(
  text: string,
  context: PlaceholderContext,
  functions: Readonly<Record<string, TemplateFunction>> = {},
): string {
  if (!text.includes("{{")) return text;
  try {
    return new Template(text, { functions: { join, ...functions } }).render(context);
  } catch (error) {
    const shown = text.length > 100 ? `${text.slice(0, 99)}…` : text;
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `placeholders in "${shown}": ${errorMessage(error)}; use .Service, .Node or .Task`,
      { cause: error },
    );
  }
}

/** Fills in the placeholders of NAME=VALUE. A name that is no valid template stays as it is, as every name does in Docker. */
export function fillVariable(text: string, context: PlaceholderContext): string {
  try {
    return fillPlaceholders(text, context);
  } catch (error) {
    const valueStart = text.includes("=") ? text.indexOf("=") + 1 : text.length;
    if (!text.slice(0, valueStart).includes("{{")) throw error;
    return text.slice(0, valueStart) + fillPlaceholders(text.slice(valueStart), context);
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

// In a service, Docker's `join` takes the separator and then the texts. In `--format` it takes a list first.
function join(first: unknown, ...rest: readonly unknown[]): unknown {
  const args = typeof first === "string" ? [rest, first] : [first, ...rest];
  return commonFunctions["join"]?.(...args);
}
