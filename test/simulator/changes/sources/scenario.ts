import type { Random } from "../../../../src/base/random.ts";
import { oneOf, privateFiles } from "../../../support/changes/project.ts";
import type { User } from "../../../support/changes/steps.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

/** Production's `.env` begins with the first two. */
export const variableNames = ["DB", "MAIL", "SIGNUPS", "DEBUG"];
export const accessRule = "allow=10.0.0.0/8";

/** The ways in which people write the project's one route. */
export const routeSpellings = {
  none: "",
  correct: `x-routes: ["site.test:80,${accessRule}"]`,
  "split at the comma": `x-routes: [site.test:80,${accessRule}]`,
  "misspelled option": `x-routes: ["site.test:80,${accessRule.replace("allow", "alow")}"]`,
  "option as an entry": `x-routes: ["site.test:80", { allow: 10.0.0.0/8 }]`,
  "misspelled key": `x-route: ["site.test:80,${accessRule}"]`,
};
export type RouteSpelling = keyof typeof routeSpellings;

export interface SourcesProject {
  /** How the services get the variables of `.env`. */
  readonly reads: "env_file" | "references";
  readonly refuses: boolean;
  /** If true, production's `.env` is imported first and CI makes the first deploy. Otherwise the owner makes it. */
  readonly isImportedFirst: boolean;
}

export type SourcesAction =
  | { readonly kind: "deploy"; readonly user: User; readonly edit?: "migration" | "defaults" }
  /** The owner changes or adds a line of production's `.env`, and then deploys or imports it. */
  | { readonly kind: "edit" | "import" | "set" | "unset"; readonly name: string }
  /** CI deploys an exact copy of production's `.env`, and then one in which this line is new or changed. */
  | { readonly kind: "rotate"; readonly name: string }
  /** A colleague deploys with development values. One who insists overrides a refusal. */
  | {
      readonly kind: "hotfix";
      readonly via: "file" | "shell";
      readonly names: readonly string[];
      readonly insists: boolean;
    }
  | { readonly kind: "route"; readonly spelling: RouteSpelling }
  | { readonly kind: "clear" | "rollback" };

export interface SourcesScenario {
  readonly project: SourcesProject;
  readonly steps: readonly { readonly action: SourcesAction }[];
}

export interface SourcesCommit {
  readonly migration: number;
  readonly defaults: string;
  readonly route: RouteSpelling;
}

export function drawSourcesScenario(seed: number, length: number): SourcesScenario {
  const random = seededRandom(seed);
  const project = {
    reads: oneOf(random, ["env_file", "references"] as const),
    refuses: oneOf(random, [true, false]),
    isImportedFirst: oneOf(random, [true, false]),
  };
  const actions = Array.from({ length }, () => drawActions(random)).flat();
  return { project, steps: actions.map((action) => ({ action })) };
}

/** The files that git has. */
export function filesOf(project: SourcesProject, commit: SourcesCommit): Record<string, string> {
  const references = variableNames.map((name) => `${name}: "\${${name}:-none}"`).join(", ");
  const variables =
    project.reads === "env_file"
      ? "env_file: [defaults.env, .env]"
      : `env_file: defaults.env\n    environment: { ${references} }`;
  return {
    "compose.yaml": `name: shop
x-skep-on-undo: ${project.refuses ? "refuse-all" : "ask"}
services:
  migrate:
    build: app
    command: ["true"]
    deploy: { mode: replicated-job }
    ${variables}
  web:
    build: app
    command: [sleep, "100000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    deploy: { update_config: { monitor: 100ms } }
    ${variables}
    ${routeSpellings[commit.route]}
`,
    "app/Dockerfile": `FROM skep-test\nENV CODE=${commit.migration}\n`,
    "defaults.env": `LEVEL=${commit.defaults}\n`,
    ".gitignore": privateFiles.join("\n"),
  };
}

function drawActions(random: Random): SourcesAction[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const [user, name] = [pick<User>("owner", "colleague", "ci", "ci"), pick(...variableNames)];
  const hotfix = {
    kind: "hotfix",
    via: pick("file", "file", "shell"),
    names: variableNames.filter(() => pick(true, true, false)),
    insists: pick(true, false),
  } as const;
  const migration = { kind: "deploy", user, edit: "migration" } as const;
  const spelling = pick(...(Object.keys(routeSpellings) as RouteSpelling[]), "correct");
  return pick<SourcesAction[]>(
    [{ kind: "deploy", user, edit: "defaults" }],
    [migration],
    [migration, { kind: "rollback" }],
    [{ kind: "rollback" }],
    [{ kind: "edit", name }],
    [{ kind: "rotate", name }],
    [{ kind: "import", name }],
    [{ kind: "set", name }],
    [{ kind: "set", name }],
    [{ kind: "unset", name }],
    [{ kind: "clear" }],
    [hotfix],
    [hotfix],
    [{ kind: "route", spelling }],
    [{ kind: "route", spelling }],
  );
}
