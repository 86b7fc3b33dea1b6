import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { brokenTag, firstVersion, type Project, type Version } from "./project.ts";

/** The edits of the compose file. `fresh` is a number that no earlier edit has had. */
export const edits = {
  nothing: () => ({}),
  "new image": (_, fresh) => ({ tag: String(fresh) }),
  "broken image": () => ({ tag: brokenTag }),
  scaling: ({ replicas }) => ({ replicas: 3 - replicas }),
  "new default": (_, fresh) => ({ defaultLevel: fresh }),
  "new config": (_, fresh) => ({ theme: fresh }),
  "new migration": (_, fresh) => ({ migration: String(fresh), tag: String(fresh) }),
  "broken migration": (_, fresh) => ({ migration: brokenTag, tag: String(fresh) }),
  "no migration": () => ({ migration: undefined }),
  "renamed service": ({ front }) => ({ front: front === "web" ? "site" : "web" }),
  "removed service": ({ hasWorker }) => ({ hasWorker: !hasWorker }),
  "ignored key": ({ hasIgnoredKey }) => ({ hasIgnoredKey: !hasIgnoredKey }),
  "unknown secret": () => ({ hasUnknownSecret: true }),
  "lost route": ({ route }) => ({ route: route === undefined ? firstVersion.route : undefined }),
  "lost login": ({ route }) => ({ route: route ? "" : firstVersion.route }),
  "renamed volume": ({ volume }) => ({ volume: volume === "data" ? "pgdata" : "data" }),
  "database port": ({ publishesDatabase }) => ({ publishesDatabase: !publishesDatabase }),
} satisfies Record<string, (version: Version, fresh: number) => Partial<Version>>;
export type Edit = keyof typeof edits;

/** "front" is the service with the route, whatever its name is by then. */
export type Role = "front" | "worker" | "db" | "migrate";

/** What one cluster gets from the CLI, and the other from the console. */
export type Compared =
  | { readonly kind: "deploy"; readonly edit: Edit }
  | { readonly kind: "rollback"; readonly back: number }
  | { readonly kind: "scale"; readonly role: Role; readonly replicas: number }
  | { readonly kind: "image"; readonly role: Role; readonly tag: string }
  | { readonly kind: "restart" | "service rollback"; readonly role: Role }
  | { readonly kind: "drain" | "activate"; readonly node: string }
  | { readonly kind: "remove" };

/** What both clusters get in the same way. */
export type Shared =
  | { readonly kind: "env set" | "rotate" | "new login" | "moved tag" }
  | { readonly kind: "stop"; readonly role: Role | undefined };

/** With `accepts`, a refused operation is repeated with the answers that it has asked for. */
export type Action = (Compared & { readonly accepts: boolean }) | Shared;

export interface ParityScenario {
  readonly project: Project;
  readonly steps: readonly { readonly action: Action }[];
}

export function drawParityScenario(seed: number, length: number): ParityScenario {
  const random = seededRandom(seed);
  const project: Project = {
    onUndo: oneOf(random, [...Array<undefined>(6), "refuse", "warn"] as const),
    pullPolicy: oneOf(random, [undefined, "missing"] as const),
    passwordFrom: oneOf(random, [".env", "env set"] as const),
  };
  const actions = Array.from({ length }, () => drawActions(random))
    .flat()
    .filter(({ kind }) => kind !== "moved tag" || project.pullPolicy);
  return { project, steps: actions.map((action) => ({ action })) };
}

function drawActions(random: Random): Action[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const deployOf = (edit: Edit): Compared => ({ kind: "deploy", edit });
  const anyDeploy = () => deployOf(pick(...(Object.keys(edits) as Edit[])));
  const harm = deployOf(pick("lost login", "renamed volume", "database port", "lost route"));
  const [role, node] = [pick("front", "front", "worker", "db"), pick("w1", "w1", "w2")];
  const byHand = pick<Compared>(
    { kind: "scale", role, replicas: pick(0, 2, 3) },
    { kind: "image", role, tag: pick("1", "16", "18", brokenTag) },
    { kind: "restart", role: pick(role, role, "migrate") },
  );
  const rollback: Compared = { kind: "rollback", back: pick(1, 1, 2, 3) };
  const undo = pick<Compared>(rollback, { kind: "service rollback", role });
  const shared = pick<Shared>(
    { kind: "env set" },
    { kind: pick("rotate", "rotate", "new login") },
    { kind: "moved tag" },
    { kind: "stop", role: pick(role, undefined) },
  );
  const actions = pick<(Compared | Shared)[]>(
    [anyDeploy()],
    [anyDeploy(), undo],
    [harm],
    [harm, undo],
    [byHand],
    [byHand, pick(anyDeploy(), undo)],
    [shared, pick(anyDeploy(), deployOf("nothing"))],
    [shared, pick(byHand, undo)],
    [anyDeploy(), shared, rollback],
    [{ kind: "drain", node }, ...pick([], [shared]), { kind: "activate", node }],
    pick([{ kind: "remove" }, pick(anyDeploy(), rollback)], [anyDeploy(), shared]),
  );
  return actions.map((action) => ({ ...action, accepts: pick(true, true, false) }));
}
