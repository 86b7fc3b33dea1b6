import { must } from "../../../src/base/assert.ts";

// The format of test/released/COMMIT/script.txt. "[NAME]" begins a section, which has a folder of its own. A step is an
// exit code, or "?" until it is recorded, and a shell command. Indented lines continue the command.

export interface Step {
  /** The index of its first line in the file. */
  readonly line: number;
  readonly command: string;
  readonly exitCode: number | undefined;
}

export interface Section {
  readonly name: string;
  /** "[NAME alone]" waits for the earlier sections, and the later ones wait for it. The others run concurrently. */
  readonly isAlone: boolean;
  readonly steps: Step[];
}

const stepStart = /^(\d+|\?) /;

/** Throws on a line that is not of this format. */
export function parseScript(text: string): Section[] {
  const sections: Section[] = [];
  for (const [line, content] of text.split("\n").entries()) {
    if (content === "" || content.startsWith("#")) continue;
    const [, name, alone] = /^\[([a-z-]+)( alone)?\]$/.exec(content) ?? [];
    if (name !== undefined) {
      sections.push({ name, isAlone: alone !== undefined, steps: [] });
      continue;
    }
    const { steps } = must(sections.at(-1), `a section before line ${line + 1}`);
    if (content.startsWith("  ")) {
      const step = must(steps.pop(), `a step before line ${line + 1}`);
      steps.push({ ...step, command: `${step.command}\n${content.slice(2)}` });
    } else {
      const code = must(stepStart.exec(content)?.[1], `an exit code in line ${line + 1}`);
      const exitCode = code === "?" ? undefined : Number(code);
      steps.push({ line, command: content.replace(stepStart, ""), exitCode });
    }
  }
  return sections;
}

/** The script with other exit codes, which are given by the steps' lines. */
export function withExitCodes(text: string, exitCodes: ReadonlyMap<number, number>): string {
  return text
    .split("\n")
    .map((content, line) =>
      exitCodes.has(line) ? content.replace(stepStart, `${exitCodes.get(line)} `) : content,
    )
    .join("\n");
}
