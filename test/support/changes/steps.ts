import type { Random } from "../../../src/base/random.ts";
import { seededRandom } from "../seeded-random.ts";
import { drawProject, oneOf, type Project, privateFiles } from "./project.ts";

/** Only the owner has the private files. The job of CI always has the newest commit. */
export type User = "owner" | "colleague" | "ci";

export type Action =
  | { readonly kind: "commit"; readonly user: User; readonly edit: "code" | "label" | "defaults" }
  | { readonly kind: "deploy"; readonly user: User; readonly pulls: boolean }
  | { readonly kind: "edit" | "import"; readonly path: string; readonly name?: string }
  | { readonly kind: "set" | "unset"; readonly name: string }
  | { readonly kind: "rollback"; readonly back: number; readonly restores: boolean }
  | {
      readonly kind: "docker";
      readonly service: string;
      readonly change: "label" | "variable" | "mount" | "force";
    }
  | { readonly kind: "tool" | "preview" };

export interface Step {
  readonly action: Action;
  /** It happens after `action` has built and planned, and before it submits. */
  readonly meanwhile?: Action;
}

export interface Scenario {
  readonly project: Project;
  readonly steps: readonly Step[];
}

export interface Shrinkable {
  readonly project: unknown;
  readonly steps: readonly { readonly action: unknown; readonly meanwhile?: unknown }[];
}

export function drawScenario(seed: number, length: number): Scenario {
  const random = seededRandom(seed);
  const project = drawProject(random);
  const steps = Array.from({ length }, (): Step => {
    const [action, meanwhile] = [drawAction(random, project), drawAction(random, project)];
    // One person types one command at a time.
    const mayOverlap =
      !["docker", "rollback"].includes(action.kind) && (userOf(action) ?? "") !== userOf(meanwhile);
    return mayOverlap && oneOf(random, [true, false]) ? { action, meanwhile } : { action };
  });
  return { project, steps };
}

/** Leaves out steps and overlaps as long as the scenario `fails`. */
export async function shrink<T extends Shrinkable>(
  scenario: T,
  fails: (simpler: T) => Promise<boolean>,
): Promise<T> {
  for (const [at, { action, meanwhile }] of scenario.steps.entries()) {
    for (const rest of meanwhile ? [[], [{ action: meanwhile }, { action }]] : [[]]) {
      const simpler = { ...scenario, steps: scenario.steps.toSpliced(at, 1, ...rest) };
      if (await fails(simpler)) return await shrink(simpler, fails);
    }
  }
  return scenario;
}

function userOf(action: Action): User | undefined {
  if ("user" in action) return action.user;
  return ["edit", "import", "tool", "preview"].includes(action.kind) ? "owner" : undefined;
}

function drawAction(random: Random, { services, files }: Project): Action {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const read = Object.values(services).flatMap(({ envFiles }) => envFiles);
  const path = pick(...privateFiles.filter((file) => file === ".env" || read.includes(file)));
  const own = pick(...Object.keys(files[path] ?? {}));
  const [user, name] = [pick("owner", "colleague", "ci"), pick(own, own, "A", "SIGNUPS")];
  const commit = { kind: "commit", user, edit: pick("code", "code", "label", "defaults") } as const;
  return pick<Action>(
    commit,
    commit,
    { kind: "deploy", user, pulls: pick(true, false) },
    { kind: "edit", path, name: own },
    { kind: "import", path, name: own },
    { kind: "import", path },
    { kind: "set", name },
    { kind: "set", name },
    { kind: "unset", name },
    { kind: "rollback", back: pick(1, 2, 3), restores: pick(false, true) },
    {
      kind: "docker",
      service: pick("web", "db"),
      change: pick("label", "variable", "mount", "force"),
    },
    { kind: "tool" },
    { kind: "preview" },
  );
}
