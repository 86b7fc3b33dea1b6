import { ClusterError } from "../../../base/errors.ts";
import { expandArgs } from "./expand-args.ts";
import { type Instruction, parseError, splitWords } from "./instructions.ts";

/** What FROM, `COPY --from` or `RUN --mount=from=` refers to. */
export interface Source {
  readonly kind: "image" | "stage" | "scratch";
  readonly name: string;
}

export interface Step extends Instruction {
  /** The sources that the instruction names, by the way they are written in it. */
  readonly sources: ReadonlyMap<string, Source>;
  /** True for a step that is not in the Dockerfile. */
  readonly isAdded?: boolean;
  /** True for a step that the base of its stage has declared with ONBUILD. */
  readonly isTrigger?: boolean;
}

export interface Stage {
  /** In lower case. A stage without a name gets one, because its number changes when others are left out. */
  readonly name: string;
  /** The value of `FROM --platform`; "" = the platform of the build. */
  readonly platform: string;
  /** The first step is FROM. */
  readonly steps: Step[];
}

export interface BuildPlan {
  /** The ARG instructions before the first FROM. */
  readonly globals: readonly Instruction[];
  /** The stages that the target needs. The last one is the target. */
  readonly stages: readonly Stage[];
}

export interface PlanOptions {
  /** "" = the last stage. */
  readonly target: string;
  readonly buildArgs: Readonly<Record<string, string>>;
  /** The arguments that FROM can use without an ARG instruction, such as TARGETARCH. */
  readonly predefined: Readonly<Record<string, string>>;
}

/** Matches a flag up to the end of the source that it names. The second group is the source. */
export const sourceFlag = /^(--from=|--mount=(?:.*,)?from=)([^,]+)/;
const stagesMax = 1_000;

/** Pure: finds the stages and images that a build needs. Throws INVALID_ARGUMENT. */
export function planStages(instructions: readonly Instruction[], options: PlanOptions): BuildPlan {
  const args = new Map(Object.entries(options.predefined));
  const given = new Map(Object.entries(options.buildArgs));
  const globals: Instruction[] = [];
  const stages: Stage[] = [];
  for (const instruction of instructions) {
    const stage = stages.at(-1);
    if (instruction.keyword === "FROM") {
      stages.push(newStage(instruction, stages, args));
    } else if (stage !== undefined) {
      stage.steps.push(stepOf(instruction, stages.slice(0, -1), args));
    } else if (instruction.keyword === "ARG") {
      globals.push(instruction);
      declareArgs(instruction, given, args);
    } else {
      throw parseError(instruction.line, "no build stage in current context; begin with FROM");
    }
  }
  return { globals, stages: neededStages(stages, options.target) };
}

/** Pure: an instruction with the sources that its flags name. Throws INVALID_ARGUMENT. */
export function stepOf(
  instruction: Instruction,
  earlier: readonly Stage[],
  args: ReadonlyMap<string, string>,
): Step {
  const written = instruction.flags.flatMap((flag) => sourceFlag.exec(flag)?.[2] ?? []);
  return withSources(instruction, written, earlier, args);
}

function declareArgs(
  { operands, line }: Instruction,
  given: ReadonlyMap<string, string>,
  args: Map<string, string>,
): void {
  for (const word of splitWords(operands)) {
    const [, name = "", preset] = /^([^=]*)(?:=(.*))?$/.exec(word) ?? [];
    const value = given.get(name) ?? (preset && expandArgs(preset, args, line));
    if (value !== undefined) args.set(name, value);
  }
}

function newStage(
  from: Instruction,
  earlier: readonly Stage[],
  args: ReadonlyMap<string, string>,
): Stage {
  const [base = "", , written = `unnamed-stage-${earlier.length}`] = splitWords(from.operands);
  const name = written.toLowerCase();
  if (earlier.length >= stagesMax) {
    throw parseError(from.line, `a Dockerfile may have at most ${stagesMax} stages`);
  }
  if (!/^[a-z][\w.-]*$/.test(name)) {
    const rule = "name can't start with a number or contain symbols";
    throw parseError(from.line, `invalid name for build stage: "${written}", ${rule}`);
  }
  if (earlier.some((stage) => stage.name === name)) {
    throw parseError(from.line, `${name} stage name already used`);
  }
  const platform = expandArgs(from.flags[0]?.slice("--platform=".length) ?? "", args, from.line);
  return { name, platform, steps: [withSources(from, [base], earlier, args)] };
}

function withSources(
  instruction: Instruction,
  written: readonly string[],
  earlier: readonly Stage[],
  args: ReadonlyMap<string, string>,
): Step {
  const { line, keyword } = instruction;
  const sourceOf = (word: string): Source => {
    const name = expandArgs(word, args, line);
    if (name === "") throw parseError(line, `base name (${word}) should not be blank`);
    const isNumber = keyword !== "FROM" && /^\d{1,4}$/.test(name);
    const stage = isNumber
      ? earlier[Number(name)]
      : earlier.find((one) => one.name === name.toLowerCase());
    if (stage !== undefined) return { kind: "stage", name: stage.name };
    if (isNumber) throw parseError(line, `invalid from flag value ${name}: index out of bounds`);
    return { kind: name === "scratch" ? "scratch" : "image", name };
  };
  return { ...instruction, sources: new Map(written.map((word) => [word, sourceOf(word)])) };
}

function neededStages(stages: readonly Stage[], target: string): Stage[] {
  if (stages.length === 0) {
    throw new ClusterError("INVALID_ARGUMENT", "the Dockerfile has no FROM instruction");
  }
  const last =
    target === "" ? stages.at(-1) : stages.find(({ name }) => name === target.toLowerCase());
  if (last === undefined) {
    throw new ClusterError("INVALID_ARGUMENT", `target stage "${target}" could not be found`);
  }
  const needed = new Set([last.name]);
  for (const stage of stages.toReversed()) {
    if (!needed.has(stage.name)) continue;
    for (const { kind, name } of stage.steps.flatMap((step) => [...step.sources.values()])) {
      if (kind === "stage") needed.add(name);
    }
  }
  return stages.filter(({ name }) => needed.has(name));
}
