import { Instrumenter } from "@stryker-mutator/instrumenter";
import type { Change } from "./probe.ts";

/** One change of a condition, or of an awaited expression. `start` and `end` are offsets in its file. */
export interface Mutation {
  readonly start: number;
  readonly end: number;
  readonly change: Change;
}

/** What is used here of a path in Babel's syntax tree. */
interface Path {
  readonly key: string;
  readonly node: SyntaxNode;
  readonly parent: SyntaxNode;
}

interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly operator?: string;
  readonly right?: SyntaxNode;
  readonly argument?: SyntaxNode;
}

const mutators =
  `ArithmeticOperator ArrayDeclaration ArrowFunction AssignmentOperator BlockStatement BooleanLiteral
  ConditionalExpression EqualityOperator LogicalOperator MethodExpression ObjectLiteral OptionalChaining Regex
  StringLiteral UnaryOperator UpdateOperator`.split(/\s+/);
const silent = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };

/** Each way to drop or negate a condition of a TypeScript file, or to drop an `await`. */
export async function mutationsOf(name: string, content: string): Promise<Mutation[]> {
  const found = new Map<string, Mutation>();
  const add = ({ start, end }: SyntaxNode, change: Change) =>
    found.set(`${start} ${end} ${change}`, { start, end, change });
  const nodes = new Map<string, SyntaxNode>();
  const shouldIgnore = (given: unknown): undefined => {
    const path = given as Path;
    const { node, parent } = path;
    // The compiler already notices a promise in place of a result that is used.
    if (node.type === "AwaitExpression" && parent.type === "ExpressionStatement" && node.argument)
      add(node.argument, "not awaited");
    if (!isValue(node)) nodes.set(`${node.start} ${node.end}`, node);
    for (const change of furtherChanges(path)) add(node, change);
    return undefined;
  };
  // Stryker lists excluded mutants too, and saves the work of placing them.
  const { mutants } = await new Instrumenter(silent as never).instrument(
    [{ name, content, mutate: true }],
    {
      plugins: null,
      legacyDecorators: false,
      excludedMutations: mutators,
      ignorers: [{ shouldIgnore }],
    },
  );
  const lineStarts = [0, ...Array.from(content.matchAll(/\n/g), ({ index }) => index + 1)];
  for (const { location, mutatorName, replacement } of mutants) {
    const ends = [location.start, location.end].map((at) => (lineStarts[at.line] ?? 0) + at.column);
    const node = nodes.get(ends.join(" "));
    if (node?.type.endsWith("Literal") !== false) continue;
    if (mutatorName === "BooleanLiteral" || mutatorName === "EqualityOperator")
      add(node, "negated");
    else if (replacement === "true" || replacement === "false") add(node, replacement);
  }
  return [...found.values()];
}

/** Of the operands of `&&` and `||` and the tests of `?:`, Stryker drops only comparisons. Most of ours are calls. */
function furtherChanges({ key, node, parent }: Path): Change[] {
  if (parent.type === "ConditionalExpression" && key === "test") return ["true", "false"];
  if (isValue(node)) return [];
  if (parent.operator === "&&") return ["true"];
  return parent.operator === "||" ? ["false"] : [];
}

/** An expression such as `name || "none"` is no condition, and any test would notice a boolean in its place. */
function isValue({ type, operator, right }: SyntaxNode): boolean {
  if (right && (operator === "&&" || operator === "||")) return isValue(right);
  return /Literal$|^(Object|Array|New)Expression$/.test(type);
}
