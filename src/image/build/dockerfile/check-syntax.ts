import { type Instruction, parseError, splitWords } from "./instructions.ts";

const always = "1.0";
/** Buildah 1.33 has heredocs, but not as Ubuntu 24.04 builds it. */
const heredocVersion = "1.35";
/** Earlier versions download the web page of the repository. */
const gitSource = /^(\[\s*")?(git@|git:\/\/|https?:\/\/\S+\.git([#"\s]))/;
const copyFlags = { chown: always, chmod: always, link: always, exclude: "1.38" };
const withoutFlags =
  "ARG CMD ENTRYPOINT ENV EXPOSE LABEL MAINTAINER ONBUILD SHELL STOPSIGNAL USER VOLUME WORKDIR";

/** The instructions with their flags, and the first version of buildah that has each flag. */
const flagVersions: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ...Object.fromEntries(withoutFlags.split(" ").map((keyword) => [keyword, {}])),
  FROM: { platform: always },
  RUN: { mount: always, network: "1.30" },
  COPY: { ...copyFlags, from: always, parents: "1.40" },
  ADD: { ...copyFlags, checksum: "1.33" },
  HEALTHCHECK: {
    interval: always,
    timeout: always,
    retries: always,
    "start-period": always,
    "start-interval": "1.37",
  },
};

/**
 * Pure: throws INVALID_ARGUMENT for an instruction that is malformed, or too new for this version of buildah. Buildah
 * itself names no line, and would notice most of these mistakes only after it has run all earlier steps.
 */
export function checkSyntax(instruction: Instruction, version: string): void {
  const { line, keyword, flags, heredocs } = instruction;
  const known = flagVersions[keyword];
  if (known === undefined) throw parseError(line, `unknown instruction: ${keyword.slice(0, 80)}`);
  const need = (feature: string, first: string): void => {
    if (isAtLeast(version, first)) return;
    throw parseError(line, `${feature} needs buildah ${first} or later; this node has ${version}`);
  };
  if (heredocs.length > 0) need("a heredoc", heredocVersion);
  if (keyword === "ADD" && gitSource.test(instruction.operands)) need("ADD from Git", "1.38");
  for (const flag of flags) {
    const [name = ""] = flag.slice(2).split("=");
    if (!Object.hasOwn(known, name)) throw parseError(line, `unknown flag: --${name}`);
    need(`${keyword} --${name}`, known[name] ?? always);
  }
  const problem = operandProblem(instruction);
  if (problem !== undefined) throw parseError(line, problem);
}

/** Compares versions such as "1.28.2" by their numbers. */
export function isAtLeast(version: string, wanted: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [wantedMajor = 0, wantedMinor = 0] = wanted.split(".").map(Number);
  return major === wantedMajor ? minor >= wantedMinor : major > wantedMajor;
}

function operandProblem({ keyword, operands }: Instruction): string | undefined {
  const words = splitWords(operands);
  switch (keyword) {
    case "CMD":
    case "ENTRYPOINT":
      return undefined;
    case "FROM":
      if (words.length === 1 || /^\S+\s+as\s+\S+$/i.test(operands)) return undefined;
      return "FROM requires either one or three arguments";
    case "COPY":
    case "ADD":
      if (words.length >= 2 || operands.startsWith("[")) return undefined;
      return `${keyword} requires at least two arguments`;
    case "ENV":
    case "LABEL":
      return pairsProblem(keyword, words);
    default:
      return words.length > 0 ? undefined : `${keyword} requires at least one argument`;
  }
}

// The old form is one name and a value, without "=".
function pairsProblem(keyword: string, words: readonly string[]): string | undefined {
  const bare = words.find((word) => !word.includes("="));
  if (bare === words[0]) return words.length < 2 ? `${keyword} must have two arguments` : undefined;
  if (bare === undefined) return undefined;
  return `Syntax error - can't find = in "${bare}". Must be of the form: name=value`;
}
