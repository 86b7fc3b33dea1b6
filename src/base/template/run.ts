import type { TemplateFunction } from "./functions.ts";
import type { ParsedTemplate, TemplateNode } from "./parse.ts";
import type { Command, Operand, Pipeline } from "./pipeline.ts";
import { checkLength, problem, short } from "./problem.ts";
import { goText, isTrue, isWhole, sortedEntries } from "./values.ts";

/** The maximum number of nodes that are executed, so that no template runs forever. */
const stepsMax = 1_000_000;
/** So many characters that a function takes or makes count as one step. */
const charsPerStep = 512;
/** How deep blocks and calls of templates may be nested while they run, so that the stack is large enough. */
const depthMax = 200;

type Scope = Map<string, unknown>;
class Jump extends Error {
  readonly kind: "break" | "continue";
  readonly written: string;

  constructor(kind: "break" | "continue", written: string) {
    super(`{{${kind}}} stands outside of a range`);
    this.kind = kind;
    this.written = written;
  }
}

/** One execution of a template. */
export class Run {
  readonly #functions: Readonly<Record<string, TemplateFunction>>;
  readonly #missing: "error" | "no value";
  readonly #parsed: ParsedTemplate;
  #scopes: Scope[] = [];
  #depth = 0;
  #steps = 0;

  constructor(
    functions: Readonly<Record<string, TemplateFunction>>,
    missing: "error" | "no value",
    parsed: ParsedTemplate,
  ) {
    this.#functions = functions;
    this.#missing = missing;
    this.#parsed = parsed;
  }

  all(data: unknown): string {
    return this.#template(this.#parsed.nodes, data);
  }

  // A template sees none of its caller's variables.
  #template(nodes: readonly TemplateNode[], data: unknown): string {
    const outer = this.#scopes;
    this.#scopes = [new Map([["", data]])];
    try {
      return this.#scoped(() => this.#nodes(nodes, data));
    } catch (error) {
      throw error instanceof Jump ? problem(error.message) : error;
    } finally {
      this.#scopes = outer;
    }
  }

  #spend(steps: number): void {
    this.#steps += steps;
    if (this.#steps > stepsMax) throw problem("it does not come to an end");
  }

  #nodes(nodes: readonly TemplateNode[], dot: unknown): string {
    let text = "";
    for (const node of nodes) {
      this.#spend(1);
      try {
        text += this.#node(node, dot);
        checkLength(text);
      } catch (error) {
        if (error instanceof Jump) throw new Jump(error.kind, text + error.written);
        throw error;
      }
    }
    return text;
  }

  #node(node: TemplateNode, dot: unknown): string {
    switch (node.kind) {
      case "text":
        return node.text;
      case "print": {
        const value = this.#pipeline(node.pipeline, dot);
        return node.pipeline.variables.length > 0 ? "" : goText(value);
      }
      case "template": {
        const nodes = this.#parsed.definitions.get(node.name);
        if (nodes === undefined) throw problem(`template "${short(node.name)}" is not defined`);
        return this.#template(nodes, node.pipeline && this.#pipeline(node.pipeline, dot));
      }
      case "break":
      case "continue":
        throw new Jump(node.kind, "");
      default:
        return this.#scoped(() => {
          if (node.kind === "range")
            return this.#range(node.pipeline, node.body, node.otherwise, dot);
          const value = this.#pipeline(node.pipeline, dot);
          if (!isTrue(value)) return this.#nodes(node.otherwise, dot);
          return this.#nodes(node.body, node.kind === "with" ? value : dot);
        });
    }
  }

  #range(
    pipeline: Pipeline,
    body: readonly TemplateNode[],
    otherwise: readonly TemplateNode[],
    dot: unknown,
  ): string {
    const list = this.#commands(pipeline, dot);
    if (typeof list === "number") this.#spend(Math.max(0, list));
    const entries = entriesOf(list);
    if (entries.length === 0) return this.#nodes(otherwise, dot);
    let text = "";
    for (const [key, item] of entries) {
      this.#scopes.push(new Map());
      const values = pipeline.variables.length > 1 ? [key, item] : [item];
      for (const [index, name] of pipeline.variables.entries()) {
        this.#set(pipeline, name, values[index]);
      }
      try {
        text += this.#nodes(body, item);
        checkLength(text);
      } catch (error) {
        if (!(error instanceof Jump)) throw error;
        text += error.written;
        if (error.kind === "break") break;
      } finally {
        this.#scopes.pop();
      }
    }
    return text;
  }

  #scoped<T>(work: () => T): T {
    if (this.#depth >= depthMax) throw problem(`more than ${depthMax} nested blocks and templates`);
    this.#depth += 1;
    this.#scopes.push(new Map());
    try {
      return work();
    } finally {
      this.#scopes.pop();
      this.#depth -= 1;
    }
  }

  #pipeline(pipeline: Pipeline, dot: unknown): unknown {
    const value = this.#commands(pipeline, dot);
    const [name] = pipeline.variables;
    if (name !== undefined) this.#set(pipeline, name, value);
    return value;
  }

  #set({ declares }: Pipeline, name: string, value: unknown): void {
    (declares ? this.#scopes.at(-1) : this.#scopeOf(name))?.set(name, value);
  }

  #commands(pipeline: Pipeline, dot: unknown): unknown {
    let passed: readonly unknown[] = [];
    for (const command of pipeline.commands) passed = [this.#command(command, dot, passed)];
    return passed[0];
  }

  #command({ first, args }: Command, dot: unknown, passed: readonly unknown[]): unknown {
    if (first.kind === "call") {
      const values: unknown[] = [];
      for (const arg of args) {
        const value = this.#operand(arg, dot);
        if (first.name === (isTrue(value) ? "or" : "and")) return value;
        values.push(value);
      }
      return this.#call(first.name, [...values, ...passed]);
    }
    if (passed.length > 0) throw problem("after | there must be a function");
    return this.#operand(first, dot);
  }

  #operand(operand: Operand, dot: unknown): unknown {
    switch (operand.kind) {
      case "dot":
        return dot;
      case "literal":
        return operand.value;
      case "variable":
        return this.#scopeOf(operand.name).get(operand.name);
      case "call":
        return this.#call(operand.name, []);
      case "pipeline":
        return this.#pipeline(operand.pipeline, dot);
      case "field":
        return operand.names.reduce(
          (value, name) => this.#field(value, name),
          this.#operand(operand.of, dot),
        );
    }
  }

  #field(value: unknown, name: string): unknown {
    if (typeof value === "object" && value !== null && Object.hasOwn(value, name)) {
      return (value as Record<string, unknown>)[name];
    }
    if (this.#missing === "no value") return undefined;
    const fields =
      typeof value === "object" && value !== null ? Object.keys(value).map((key) => `.${key}`) : [];
    const hint = fields.length === 0 ? "it has no fields" : `the fields are ${fields.join(" ")}`;
    throw problem(`".${name}" is not known; ${hint}`);
  }

  #call(name: string, args: readonly unknown[]): unknown {
    const fn = this.#functions[name];
    if (fn === undefined) throw problem(`function "${name}" is not known`);
    const value = fn(...args);
    if (typeof value === "string") checkLength(value);
    for (const each of [value, ...args]) {
      if (typeof each === "string") this.#spend(each.length / charsPerStep);
    }
    return value;
  }

  #scopeOf(name: string): Scope {
    const scope = this.#scopes.findLast((each) => each.has(name));
    if (scope === undefined) throw problem(`variable "$${name}" is not known`);
    return scope;
  }
}

function entriesOf(list: unknown): readonly (readonly [unknown, unknown])[] {
  if (Array.isArray(list)) return list.map((item: unknown, index) => [index, item] as const);
  if (list === undefined || list === null) return [];
  if (typeof list === "object") return sortedEntries(list);
  if (isWhole(list)) return Array.from({ length: Number(list) }, (_, index) => [index, index]);
  throw problem(`range goes over a list, a map or a whole number, not ${goText(list)}`);
}
