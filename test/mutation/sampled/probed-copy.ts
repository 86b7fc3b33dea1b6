import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { transform } from "esbuild";
import { type Mutation, mutationsOf } from "./population.ts";
import { changes } from "./probe.ts";

export const copy = "dist/mutants";
const folders = [
  "manager",
  "scheduler",
  "worker",
  "platform",
  "project",
  "raft/storage",
  "dns",
  "overlay",
];

export interface Mutant extends Mutation {
  readonly id: number;
  readonly file: string;
  readonly line: number;
  readonly expression: string;
}

/** Copies the compiled code, with all mutants in it and switched off. Returns them. */
export async function makeProbedCopy(): Promise<Mutant[]> {
  const filter = (path: string) => !path.endsWith(".map");
  for (const part of ["src", "test"])
    cpSync(join("dist", part), join(copy, part), { recursive: true, filter });
  const all: Mutant[] = [];
  const probe = JSON.stringify(resolve(copy, "test/mutation/sampled/probe.js"));
  for (const file of folders.flatMap((folder) => filesIn(`src/${folder}`, ".ts"))) {
    // Assertions hold in correct code, so dropping one changes nothing.
    if (file.endsWith("/invariants.ts")) continue;
    const text = readFileSync(file, "utf8");
    const mutants = (await cached(text, () => mutationsOf(file, text))).map((mutation, at) => ({
      ...mutation,
      id: all.length + at,
      file,
      line: text.slice(0, mutation.start).split("\n").length,
      expression: text.slice(mutation.start, mutation.end).replace(/\s+/g, " "),
    }));
    all.push(...mutants);
    const probed = `import { probe as $probe } from ${probe};${withProbes(text, mutants)}`;
    const code = await cached(probed, () => compile(probed));
    writeFileSync(join(copy, file.replace(/ts$/, "js")), code);
  }
  return all;
}

/** Wraps each mutated expression in a call of `$probe`. */
export function withProbes(text: string, mutants: readonly (Mutation & { id: number })[]): string {
  const inserts = new Map<number, string>();
  const expressions = new Map(mutants.map((mutant) => [`${mutant.start} ${mutant.end}`, mutant]));
  for (const { start, end } of [...expressions.values()].sort((a, b) => b.start - a.start)) {
    const own = mutants.filter((mutant) => mutant.start === start && mutant.end === end);
    const ids = changes.map((change) => own.find((one) => one.change === change)?.id ?? -1);
    inserts.set(start, `${inserts.get(start) ?? ""}$probe(`);
    inserts.set(end, `${inserts.get(end) ?? ""}, ${ids.join(", ")})`);
  }
  return [...inserts]
    .sort(([a], [b]) => b - a)
    .reduce((result, [at, insert]) => result.slice(0, at) + insert + result.slice(at), text);
}

/** Keeps a result until the next full build. */
export async function cached<T>(key: string, make: () => Promise<T>): Promise<T> {
  const path = join(copy, "cache", digestOf(key));
  if (existsSync(path)) return JSON.parse(readFileSync(path, "utf8"));
  const made = await make();
  mkdirSync(join(copy, "cache"), { recursive: true });
  writeFileSync(path, JSON.stringify(made));
  return made;
}

export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

function filesIn(folder: string, ending: string): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return paths.flatMap((path) => (path.endsWith(ending) ? join(folder, path) : [])).sort();
}

async function compile(source: string): Promise<string> {
  const { code } = await transform(source, { loader: "ts", target: "node26" });
  return code.replace(/("\.[^"\n]*)\.ts"/g, '$1.js"');
}
