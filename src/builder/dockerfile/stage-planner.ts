import { must } from "../../base/assert.ts";
import { defined } from "../../base/defined.ts";
import { isClusterError } from "../../base/errors.ts";
import { parseImageConfig } from "../../image/parse-image-config.ts";
import { type Platform, parsePlatformText } from "../../model/images/image-platform.ts";
import { planCopy, planWorkdir } from "./copy-step.ts";
import { ExternalRoots, type FoundRoot } from "./external-roots.ts";
import { flagValue, type Instruction } from "./instructions.ts";
import { mountedNames } from "./mounts.ts";
import { type ParsedStage, parseTriggers } from "./parsed-stages.ts";
import type { PlanOptions, Root, Stage, Step } from "./plan.ts";
import { writtenPaths } from "./reads.ts";
import { atLine, type ExpansionBudget, parseError, quoted } from "./refusals.ts";
import { planRun } from "./run-step.ts";
import { settings } from "./settings.ts";
import {
  configOf,
  type PlannedAction,
  type StageState,
  type StepScope,
  stateOfImage,
  stateOfParent,
} from "./stage-state.ts";
import { expandWord } from "./variables.ts";

/** What all stages of a Dockerfile share. */
export interface FileScope extends Pick<StepScope, "escapeCharacter" | "buildArgs" | "globals"> {
  readonly stages: readonly ParsedStage[];
  readonly budget: ExpansionBudget;
  warn(line: number, text: string): void;
}

export interface PlannedStage {
  /** Stage references in it still use the stages' numbers in the file. */
  readonly stage: Stage;
  readonly state: StageState;
  /** The images and context paths that the stage reads, for single-digest keys. */
  readonly keyInputs: { readonly imageIds: string[]; readonly paths: string[] };
}

type Variables = Pick<ReadonlyMap<string, string>, "get">;

/**
 * Plans a stage and, recursively, the stages that it reads. Stages can read only earlier ones, so there are no cycles.
 */
export class StagePlanner {
  /** Keyed by the stage's number in the file. */
  readonly planned = new Map<number, PlannedStage>();
  readonly #file: FileScope;
  readonly #options: PlanOptions;
  readonly #external: ExternalRoots;

  constructor(file: FileScope, options: PlanOptions) {
    this.#file = file;
    this.#options = options;
    this.#external = new ExternalRoots(options);
  }

  async plan(parsed: ParsedStage): Promise<PlannedStage> {
    const known = this.planned.get(parsed.number);
    if (known !== undefined) return known;
    const { line, title } = parsed.from;
    // A `--build-context` with the stage's name replaces the whole stage.
    const isReplaced = this.#external.isContext(parsed.name);
    const { base, platform, state } = await this.#begin(parsed, isReplaced);
    const keyInputs = { imageIds: imageIdsOf([base]), paths: [] as string[] };
    const triggers = parseTriggers(state.triggers.splice(0), line);
    const steps: Step[] = [];
    for (const instruction of [...triggers, ...(isReplaced ? [] : parsed.instructions)]) {
      const roots = await this.#rootsOf(instruction, parsed, state);
      const isTrigger = steps.length < triggers.length;
      const step = atLine(instruction.line, () =>
        this.#stepOf(instruction, state, roots, isTrigger),
      );
      steps.push(step);
      for (const id of imageIdsOf([...roots.values()])) keyInputs.imageIds.push(id);
      for (const path of writtenPaths(instruction, step.action)) keyInputs.paths.push(path);
    }
    const name = parsed.name || `stage-${parsed.number}`;
    const config = configOf(state);
    // Charge the expansion budget, which bounds the work of planning, for a multiple of the state's size: every stage
    // derived from this stage copies the state.
    atLine(line, () =>
      this.#file.budget.spend(4 * JSON.stringify([config, [...state.variables]]).length),
    );
    const stage = { name, line, title, base, platform, steps, config, author: state.author };
    const planned = { stage, state, keyInputs };
    this.planned.set(parsed.number, planned);
    return planned;
  }

  async #begin(
    parsed: ParsedStage,
    isReplaced: boolean,
  ): Promise<{ base: Root; platform: Platform; state: StageState }> {
    const { from } = parsed;
    const { buildPlatform, targetPlatform } = this.#options;
    const requestedPlatform = atLine(from.line, () => {
      const text = this.#expand(flagValue(from, "platform"), this.#file.globals);
      return text === "" ? targetPlatform : parsePlatformText(text, buildPlatform.architecture);
    });
    const { root: base, rawConfig } = isReplaced
      ? await this.#external.find(parsed.name, requestedPlatform, from.line)
      : await this.#find(parsed.base, from, parsed, this.#file.globals, requestedPlatform);
    if (base.kind === "stage") {
      const parent = must(this.planned.get(base.index), "the base of a stage");
      return { base, platform: parent.stage.platform, state: stateOfParent(parent.state) };
    }
    const platform = platformOfImage(rawConfig) ?? requestedPlatform ?? buildPlatform;
    return { base, platform, state: stateOfImage(rawConfig) };
  }

  // Resolves the file trees (stages, images or contexts) that the instruction names in `from` options.
  async #rootsOf(
    instruction: Instruction,
    currentStage: ParsedStage,
    state: StageState,
  ): Promise<Map<string, Root>> {
    const { globals } = this.#file;
    const variables = { get: (name: string) => globals.get(name) ?? state.variables.get(name) };
    const roots = new Map<string, Root>();
    for (const word of [flagValue(instruction, "from"), ...mountedNames(instruction)]) {
      if (word === "") continue;
      const found = await this.#find(
        word,
        instruction,
        currentStage,
        variables,
        this.#options.targetPlatform,
      );
      roots.set(word, found.root);
    }
    return roots;
  }

  async #find(
    word: string,
    { line, keyword }: Instruction,
    currentStage: ParsedStage,
    variables: Variables,
    platform: Platform | undefined,
  ): Promise<FoundRoot> {
    const name = atLine(line, () => this.#expand(word, variables));
    if (name === "") throw parseError(line, `base name (${word}) should not be blank`);
    const isNumber = keyword !== "FROM" && /^\d{1,4}$/.test(name);
    const lower = name.toLowerCase();
    const named = this.#file.stages.filter((candidate) =>
      isNumber ? candidate.number === Number(name) : candidate.name === lower,
    );
    const stage = named.findLast(({ number }) => number < currentStage.number);
    if (stage !== undefined) {
      await this.plan(stage);
      return { root: { kind: "stage", index: stage.number } };
    }
    if (isNumber) throw parseError(line, `invalid from flag value ${name}: index out of bounds`);
    if (keyword === "FROM" || named.length === 0 || this.#external.isContext(name)) {
      return await this.#external.find(name, platform, line);
    }
    const advice = `the stage ${quoted(name)} must come before the stage that reads it`;
    this.#file.warn(line, `${advice}, so the image of that name is used`);
    return await this.#external.find(name, platform, line).catch((error: unknown) => {
      throw isClusterError(error) ? parseError(line, advice) : error;
    });
  }

  #stepOf(
    instruction: Instruction,
    state: StageState,
    roots: ReadonlyMap<string, Root>,
    isTrigger: boolean,
  ): Step {
    const { line, title } = instruction;
    const { budget, warn } = this.#file;
    const { variables } = state;
    const { action, createdBy } = actionOf(instruction, {
      ...this.#file,
      state,
      expand: (word) => this.#expand(word, variables),
      expandHeredoc: (text) =>
        expandWord(text, { escapeCharacter: "\\", hasQuotes: false, variables, budget }),
      // The default is the main build context.
      root: (from) => roots.get(from) ?? { kind: "context", name: "" },
      warn: (text) => warn(line, text),
    });
    budget.spend(JSON.stringify(action).length + createdBy.length);
    const history = {
      created_by: createdBy,
      comment: "buildkit.dockerfile.v0",
      ...(action.kind === "config" ? { empty_layer: true } : {}),
    };
    return { line, title, isTrigger, history, action };
  }

  #expand(word: string, variables: Variables): string {
    return expandWord(word, { ...this.#file, hasQuotes: true, variables });
  }
}

function actionOf(instruction: Instruction, scope: StepScope): PlannedAction {
  const { keyword } = instruction;
  if (keyword === "RUN") return planRun(instruction, scope);
  if (keyword === "COPY" || keyword === "ADD") return planCopy(instruction, scope);
  if (keyword === "WORKDIR") return planWorkdir(instruction, scope);
  const setting = must(keyword === "FROM" ? undefined : settings[keyword], "the meaning of a step");
  return { action: { kind: "config" }, createdBy: setting(instruction, scope) };
}

function platformOfImage(rawConfig: unknown): Platform | undefined {
  if (rawConfig === undefined) return undefined;
  const { os, architecture, variant } = parseImageConfig(rawConfig);
  return architecture === "" ? undefined : { os, architecture, ...defined({ variant }) };
}

function imageIdsOf(roots: readonly Root[]): string[] {
  return roots.flatMap((root) => (root.kind === "image" ? root.id : []));
}
