import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import type { Project, Version } from "./project.ts";

export type Client = "skep" | "console" | "docker";

/** The commits that a team makes, each as a function of the commit before it. */
export const edits = {
  "new image": ({ image }) => ({ image: image + 1 }),
  scaling: ({ replicas }) => ({ replicas: 3 - replicas }),
  "moved route": ({ front }) => ({ front: front === "web" ? "api" : "web" }),
  "another login": ({ login }) => ({ login: login === "staff" ? "team" : "staff" }),
  "another subnet": ({ allow }) => ({
    allow: allow === "10.0.0.0/8" ? "10.1.0.0/16" : "10.0.0.0/8",
  }),
  "longer path": ({ hooks }) => ({ hooks: hooks === "" ? undefined : "" }),
  "public path": () => ({ hooks: ",login=off" }),
  "login off": () => ({ login: "off" }),
  "tidy answers": () => ({ accept: [] }),
  "lost login": () => ({ login: "" }),
  "lost subnet": () => ({ allow: "" }),
  "renamed volume": ({ data }) => ({ data: data === "data" ? "pgdata" : "data" }),
  "mistyped volume": ({ pages }) => ({ pages: pages === "pages" ? "pagse" : "pages" }),
} satisfies Record<string, (version: Version) => Partial<Version>>;
export type Edit = keyof typeof edits;

/** What is special about the checkout or the command line of a `skep deploy`. */
const circumstances = [
  "forgotten -f",
  "added file",
  "development .env",
  "older commit",
  "edited .env",
  "TAG in the shell",
  "deleted private file",
] as const;
export type Circumstance = (typeof circumstances)[number];

export type Change =
  | { readonly kind: "deploy"; readonly edit: Edit; readonly circumstance?: Circumstance }
  | { readonly kind: "stack deploy"; readonly client: Client; readonly edit: Edit }
  /** Sets the options of the site's route. `--route-add` merges them, and the label replaces them. */
  | {
      readonly kind: "route";
      readonly via: "--route-add" | "--label-add" | "docker";
      readonly options: string;
    }
  | { readonly kind: "image" | "scale" | "service rollback"; readonly client: Client }
  | { readonly kind: "mount" | "rm"; readonly client: "skep" | "docker" }
  | { readonly kind: "rollback"; readonly client: "skep" | "console"; readonly back: number }
  | { readonly kind: "env set" }
  | { readonly kind: "stop" };

export interface Reaction {
  /** What the first attempt carries. An answer that is written into a file or label stays there. */
  readonly answer: "none" | "right" | "other" | "everything";
  /** Whether an answer goes into the compose file or label, where the client has a choice. */
  readonly isWritten: boolean;
  /** Whether a refused command is repeated with the names that it has printed. */
  readonly insists: boolean;
}

export interface AnswersScenario {
  readonly project: Project;
  readonly steps: readonly { readonly action: Change & Reaction }[];
}

export function drawAnswersScenario(seed: number, length: number): AnswersScenario {
  const random = seededRandom(seed);
  const onUndo = oneOf(random, [...Array<undefined>(6), "refuse", "warn"] as const);
  const actions = Array.from({ length }, () => drawActions(random)).flat();
  return { project: { onUndo }, steps: actions.map((action) => ({ action })) };
}

function drawActions(random: Random): (Change & Reaction)[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const client = pick<Client>("skep", "console", "docker");
  const harm = pick<Edit>("lost login", "lost subnet", "renamed volume", "mistyped volume");
  const edit = pick(harm, pick(...(Object.keys(edits) as Edit[])));
  const deployOf = pick<(edit: Edit) => Change>(
    (edit) => ({ kind: "deploy", edit }),
    (edit) => ({ kind: "stack deploy", client, edit }),
    (edit) => ({ kind: "stack deploy", client, edit }),
  );
  const special = {
    kind: "deploy",
    edit: "new image",
    circumstance: pick(...circumstances),
  } as const;
  const route = {
    kind: "route",
    via: pick("--route-add", "--route-add", "--label-add", "docker"),
    options: pick("", ",sticky", ",login=team", ",login=off", ",login=staff,allow=10.2.0.0/16"),
  } as const;
  const undo = pick<Change>(
    { kind: "service rollback", client },
    { kind: "rollback", client: pick("skep", "console"), back: pick(1, 1, 2) },
  );
  const changes = pick<Change[]>(
    [deployOf(edit)],
    [deployOf(edit)],
    [deployOf(edit)],
    [special],
    [deployOf("new image"), special],
    [
      { kind: "deploy", edit: "scaling" },
      { ...special, circumstance: pick("older commit", "development .env", "forgotten -f") },
    ],
    [{ ...special, circumstance: pick("added file", "added file", "edited .env") }, special],
    [route],
    [route],
    [{ kind: pick("image", "scale"), client }],
    [{ kind: pick("mount", "mount", "rm"), client: pick("skep", "docker") }],
    [pick<Change>({ kind: "env set" }, { kind: "stop" })],
    [undo],
    [deployOf("lost login"), deployOf("another login"), pick(undo, deployOf("lost login"))],
    [deployOf("renamed volume"), pick(undo, deployOf("renamed volume"))],
  );
  return changes.map((change) => ({
    ...change,
    answer: pick("none", "none", "none", "right", "right", "other", "everything"),
    isWritten: pick(true, true, false),
    insists: pick(true, true, false),
  }));
}
