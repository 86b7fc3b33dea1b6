import { createHash } from "node:crypto";
import { slowFiles, suiteOf } from "./test-plan.ts";

// Which files of `make test-full` CI runs: a third of their time, however much has changed.

const tutorial = "app/tutorial.test.js";
/** Roughly the seconds that a file adds to a run on two cores, in which others run beside it. */
const secondsBySuite: Readonly<Record<string, number>> = {
  app: 45,
  mutation: 60,
  seeds: 90,
  host: 660,
};
const integrationSeconds = { usual: 10, slow: 22, slowest: 120 };
const slowestFiles =
  /\/(life|outlives-hosts|node-add|package-npm|power-cuts|volume-faults)\.test\.js$/;
/** The emulated machines take most of that third, so only one commit in so many gets them by chance. */
const commitsPerHostRun = 6;
const hostPaths = /^(packaging\/|test\/host\/|scripts\/\w+-package|src\/cli\/hosts\/)/;
/** Words in paths that mean the same topic. */
const topics = new Map(
  Object.entries({
    consensus: "raft",
    dashboard: "console",
    proxy: "route",
    releases: "deploy",
    packaging: "package",
    rest: "api",
    restic: "repository",
    orchestrator: "update",
  }),
);

export interface Candidate {
  /** Relative to dist/test. */
  readonly path: string;
  /** The files that its source imports, relative to the repository. */
  readonly imports: readonly string[];
}

export interface CiChoice {
  /** The tutorial, and the files that concern the changes most. */
  readonly needed: readonly string[];
  /** The files that the commit's id has chosen. */
  readonly drawn: readonly string[];
  readonly leftOut: readonly string[];
}

/** Pure: `changed` has paths in the repository. */
export function chooseForCi(
  files: readonly Candidate[],
  commit: string,
  changed: readonly string[],
): CiChoice {
  const lot = (path: string) =>
    createHash("sha256").update(`${commit} ${path}`).digest().readUInt32BE();
  const paths = files.map(({ path }) => path).sort((a, b) => lot(a) - lot(b));
  const budget = secondsOf(paths) / 3;
  const hosts = paths.filter((path) => suiteOf(path).name === "host");
  const others = paths.filter((path) => !hosts.includes(path));
  const scores = concernOf(files, changed);
  const score = (path: string) => scores.get(path) ?? 0;
  const concerned = others.filter(score).sort((a, b) => score(b) - score(a));
  const isAboutHosts =
    changed.some((path) => hostPaths.test(path)) && secondsOf(concerned) < budget / 2;
  const first = [tutorial, ...(isAboutHosts || lot("host") % commitsPerHostRun === 0 ? hosts : [])];
  const needed = filled(first, concerned, Math.min(budget, secondsOf(first) + budget / 2));
  const all = filled(needed, others, budget);
  return {
    needed,
    drawn: all.slice(needed.length),
    leftOut: paths.filter((path) => !all.includes(path)).sort(),
  };
}

export function secondsOf(paths: readonly string[]): number {
  return paths.reduce((sum, path) => {
    if (slowestFiles.test(path)) return sum + integrationSeconds.slowest;
    const isSlow = slowFiles.some((name) => path === `integration/${name}.test.js`);
    return (
      sum + (secondsBySuite[suiteOf(path).name] ?? integrationSeconds[isSlow ? "slow" : "usual"])
    );
  }, 0);
}

function filled(
  start: readonly string[],
  candidates: readonly string[],
  seconds: number,
): string[] {
  const taken = [...start];
  for (const path of candidates)
    if (!taken.includes(path) && secondsOf([...taken, path]) <= seconds) taken.push(path);
  return taken;
}

// A changed test comes first. Each other change has one vote, which the tests share that import it or are named like it.
function concernOf(files: readonly Candidate[], changed: readonly string[]): Map<string, number> {
  const scores = new Map<string, number>();
  for (const change of changed.filter((path) => !/\.md$|^test\/(unit|contract)\//.test(path))) {
    const words = wordsOf(change);
    const isTest = change.endsWith(".test.ts");
    const voted = files.filter(({ path, imports }) =>
      isTest
        ? change === `test/${path.replace(/js$/, "ts")}`
        : imports.includes(change) || wordsOf(path).some((word) => words.includes(word)),
    );
    for (const { path } of voted)
      scores.set(path, (scores.get(path) ?? 0) + (isTest ? changed.length : 1 / voted.length));
  }
  return scores;
}

function wordsOf(path: string): string[] {
  const words = path.replace(/^(src\/|test\/)?(integration\/)?|\..*/g, "").split(/[/-]/);
  return words.map((word) => topics.get(word) ?? word.replace(/s$/, ""));
}
