// Gives test/support/runner/ci-choice.ts what git and the sources say.
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { chooseForCi } from "../dist/test/support/runner/ci-choice.js";
import { targetOf } from "../dist/test/support/runner/test-plan.js";

const latestCommits = 20;

/** Chooses among the files of test-full. Outside a clone, nothing counts as changed. */
export function ciFiles(files) {
  const since = process.env.SKEP_TEST_SINCE;
  const changed = git("log", "--name-only", "--format=", since ? `${since}..HEAD` : `-${latestCommits}`, "--");
  const candidates = files
    .filter(({ path }) => targetOf(path) === "test-full")
    .map(({ path }) => ({ path, imports: importsOf(join("test", path.replace(/js$/, "ts"))) }));
  return chooseForCi(candidates, git("rev-parse", "HEAD").join(), [...new Set(changed)]);
}

function git(...args) {
  const { stdout } = spawnSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
  return (stdout ?? "").split("\n").filter(Boolean);
}

function importsOf(source) {
  return [...readFileSync(source, "utf8").matchAll(/"(\.[^"]*\.ts)"/g)].map(([, path]) => join(dirname(source), path));
}
