import { ClusterError } from "../../../base/errors.ts";
import { instructionText } from "../dockerfile/instructions.ts";
import type { BuildPlan, Step } from "../dockerfile/plan-stages.ts";
import { asWritten } from "../dockerfile/rewrite.ts";

/** A longer line is passed on in parts. */
const lineLengthMax = 256 * 1024;
const stepLine = /^(?:\[(\d+)\/\d+\] )?STEP (\d+)\/\d+: /;

/** Translates the output of `buildah build` to that of Docker's classic builder, and explains a failure. */
export class BuildOutput {
  readonly #plan: BuildPlan;
  readonly #steps: readonly Step[];
  #step: Step | undefined;
  /** Whether the current step is not in the Dockerfile. */
  #isHidden = false;
  #partial = "";
  #lastId: string | undefined;
  #lastLine = "";
  #error: string | undefined;

  constructor(plan: BuildPlan) {
    this.#plan = plan;
    this.#steps = plan.stages
      .flatMap(({ steps }) => steps)
      .filter(({ isAdded, isTrigger }) => !isAdded && !isTrigger);
  }

  /** Takes a piece of buildah's output, and returns the lines that it completes. */
  translate(text: string): string {
    const lines = (this.#partial + text).split("\n");
    this.#partial = lines.pop() ?? "";
    const translated = lines.map((line) => this.#translateLine(line)).join("");
    if (this.#partial.length <= lineLengthMax) return translated;
    const long = this.#partial;
    this.#partial = "";
    return translated + long;
  }

  /** The line with which a step of the Dockerfile begins. */
  title(step: Step): string {
    return `Step ${this.#steps.indexOf(step) + 1}/${this.#steps.length} : ${instructionText(step)}\n`;
  }

  /** The id of the image, which is the last line of a successful build. */
  imageId(): string {
    if (/^[0-9a-f]{64}$/.test(this.#lastLine)) return this.#lastLine;
    throw this.failure();
  }

  /** The error for a build that has failed. Its detail `exitCode` is that of a failed RUN instruction. */
  failure(): ClusterError {
    const step = this.#step;
    const reason = plainReason(this.#error ?? this.#lastLine);
    if (step === undefined)
      return new ClusterError("ABORTED", reason, { cause: diskFullCause(reason) });
    const place = `Dockerfile line ${step.line}`;
    const exitCode = /exit status (\d+)$/.exec(reason)?.[1];
    if (step.keyword !== "RUN" || exitCode === undefined) {
      // Buildah's message may repeat the instruction.
      const cause = diskFullCause(step.operands) ? undefined : diskFullCause(reason);
      return new ClusterError("ABORTED", `${place}: ${step.keyword} failed: ${reason}`, { cause });
    }
    const command = step.operands.startsWith("[") ? step.operands : `/bin/sh -c ${step.operands}`;
    const message = `${place}: The command '${command}' returned a non-zero code: ${exitCode}`;
    return new ClusterError("ABORTED", message, { details: { exitCode } });
  }

  #translateLine(line: string): string {
    this.#lastLine = line || this.#lastLine;
    if (this.#error !== undefined && line.startsWith("\t* ")) {
      // This is an item of a list of errors.
      this.#error = `${this.#error}\n${line}`.slice(0, lineLengthMax);
      return "";
    }
    const step = stepLine.exec(line);
    if (step !== null) return this.#begin(step);
    // Buildah 1.28 complains about the arguments that it has added itself for a platform.
    if (/^\[Warning\].*consumed: \[(TARGET\w+ ?)+\]$/.test(line)) return "";
    const refusal = /^error running container: from \S+ creating container for \[.*\]: (.*)/.exec(
      line,
    );
    if (refusal !== null) return `${refusal[1]}\n`;
    if (line.startsWith("--> Using cache ")) return this.#isHidden ? "" : " ---> Using cache\n";
    // Buildah's messages follow the output of a program directly, also when that has not ended its line.
    const [, before = "", id, error] =
      /^(.*?)(?:--> ([0-9a-f]{11,12})|Error: (?:building at STEP ".*?"|committing container for step \{.*\}): (.*))$/s.exec(
        line,
      ) ?? [];
    const output = before === "" ? "" : `${before}\n`;
    this.#error = error ?? this.#error;
    if (error !== undefined) return output;
    if (id !== undefined) {
      this.#lastId = id;
      return this.#isHidden ? "" : `${output} ---> ${id}\n`;
    }
    const isFinalId = this.#lastId !== undefined && line.startsWith(this.#lastId);
    return isFinalId || /^(\[\d+\/\d+\] )?COMMIT$/.test(line) ? "" : `${line}\n`;
  }

  #begin([line, stage = "1", number]: RegExpExecArray): string {
    const step = this.#plan.stages[Number(stage) - 1]?.steps[Number(number) - 1];
    if (step === undefined) return `${line}\n`;
    this.#isHidden = step.isAdded === true;
    if (this.#isHidden) return "";
    this.#step = step;
    if (step.isTrigger) return `# Executing build trigger: ${instructionText(step)}\n`;
    return this.title(step);
  }
}

/** A system error for a message in which buildah reports a full disk. Quoted names do not count. */
export function diskFullCause(message: string): Error | undefined {
  const text = /no space left on device|disk quota exceeded/.exec(
    message.replace(/"[^"]*"/g, ""),
  )?.[0];
  if (text === undefined) return undefined;
  return Object.assign(new Error(text), { code: text.includes("quota") ? "EDQUOT" : "ENOSPC" });
}

// Leaves out the paths and structures of buildah that mean nothing to the author of a Dockerfile.
function plainReason(message: string): string {
  // Buildah loses the cause when it cannot write the files of a layer.
  if (/storing .*(closed|broken) pipe/s.test(message)) {
    return "cannot write the layer, probably because there is no space left on device";
  }
  const internals = /^(Error: )?(checking on sources under ".*?": (copier: )?)?/;
  return asWritten(message.replace(internals, ""));
}
