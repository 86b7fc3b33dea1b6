import { commonFunctions, type TemplateFunction } from "./functions.ts";
import { type ParsedTemplate, parseTemplate, type TemplateNode } from "./parse.ts";
import type { Operand, Pipeline } from "./pipeline.ts";
import { problem } from "./problem.ts";
import { Run } from "./run.ts";

export interface TemplateOptions {
  /** Functions in addition to the common ones, which they may replace. */
  readonly functions?: Readonly<Record<string, TemplateFunction>>;
  /** How a missing field is handled: as an error, which is the default, or as `<no value>`. */
  readonly missing?: "error" | "no value";
}

/** A template in the language of Go's text/template, for `--format` of the CLI and for placeholders in services. */
export class Template {
  readonly #parsed: ParsedTemplate;
  readonly #functions: Readonly<Record<string, TemplateFunction>>;
  readonly #missing: "error" | "no value";

  /** Throws INVALID_ARGUMENT for a syntax error or an unknown function. */
  constructor(source: string, options: TemplateOptions = {}) {
    this.#parsed = parseTemplate(source);
    this.#functions = { ...commonFunctions, ...options.functions };
    this.#missing = options.missing ?? "error";
    for (const name of [this.#parsed.nodes, ...this.#parsed.definitions.values()].flatMap(
      callsOf,
    )) {
      if (!Object.hasOwn(this.#functions, name)) throw problem(`function "${name}" is not known`);
    }
  }

  /** Throws INVALID_ARGUMENT for a missing field, or for wrong arguments of a function. */
  render(data: unknown): string {
    return new Run(this.#functions, this.#missing, this.#parsed).all(data);
  }
}

function callsOf(nodes: readonly TemplateNode[]): string[] {
  return nodes.flatMap((node) => {
    if (node.kind === "print" || node.kind === "template") {
      return node.pipeline === undefined ? [] : callsOfPipeline(node.pipeline);
    }
    if (node.kind === "if" || node.kind === "with" || node.kind === "range") {
      return [...callsOfPipeline(node.pipeline), ...callsOf(node.body), ...callsOf(node.otherwise)];
    }
    return [];
  });
}

function callsOfPipeline({ commands }: Pipeline): string[] {
  return commands.flatMap(({ first, args }) => [first, ...args].flatMap(callsOfOperand));
}

function callsOfOperand(operand: Operand): string[] {
  if (operand.kind === "call") return [operand.name];
  if (operand.kind === "pipeline") return callsOfPipeline(operand.pipeline);
  return operand.kind === "field" ? callsOfOperand(operand.of) : [];
}
