import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { drawProject, type Project, someOf, variables } from "./project.ts";

const flags = [
  "--build",
  "--pull",
  "--no-cache",
  "--no-build",
  "--build-arg",
  "--no-deps",
  "-V",
] as const;

export interface Deploy {
  readonly kind: "deploy";
  /** By default the owner. */
  readonly user?: "ci";
  readonly named?: readonly string[];
  readonly flag?: (typeof flags)[number];
  readonly forgets?: "-f" | "--env-file";
}

export type Action =
  | Deploy
  | { readonly kind: "edit" | "stop" | "start"; readonly services: readonly string[] }
  | { readonly kind: "set" | "unset"; readonly name: string }
  | { readonly kind: "rollback"; readonly back: number; readonly restores: boolean }
  | { readonly kind: "run"; readonly service: string; readonly builds: boolean }
  | { readonly kind: "stray" | "second stack" };

/** The owner deploys the whole project before the steps, and again after them. */
export interface Scenario {
  readonly project: Project;
  readonly steps: readonly { readonly action: Action }[];
}

export function drawPartialScenario(seed: number, length: number): Scenario {
  const random = seededRandom(seed);
  const project = drawProject(random);
  const actions: Action[] = [];
  for (let count = 0; count < length; count += 1) {
    if (random.float() < 0.4)
      actions.push({ kind: "edit", services: someOf(random, Object.keys(project.services), 0.7) });
    actions.push(drawAction(random, actions));
  }
  return { project, steps: actions.map((action) => ({ action })) };
}

function drawAction(random: Random, earlier: readonly Action[]): Action {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const services = pick(["web"], ["web"], ["worker"], ["db"], ["web", "db"]);
  const deploy: Deploy = {
    kind: "deploy",
    ...(random.float() < 0.3 && { user: "ci" }),
    ...(random.float() < 0.6 && { named: services }),
    ...(random.float() < 0.5 && { flag: pick(...flags) }),
    ...(random.float() < 0.25 && { forgets: pick("-f", "--env-file") }),
  };
  const set: Action = { kind: "set", name: pick("LEVEL", ...variables) };
  const reversals = earlier.flatMap((action): Action[] => {
    if (action.kind === "set") return [{ ...action, kind: "unset" }];
    return action.kind === "stop" ? [{ ...action, kind: "start" }] : [];
  });
  const stop: Action = { kind: "stop", services };
  const reversal = reversals.length > 0 ? pick(...reversals) : stop;
  const rollback: Action = {
    kind: "rollback",
    back: pick(1, 1, 2, 3),
    restores: pick(false, true),
  };
  return pick<Action>(
    ...[deploy, deploy, deploy, deploy, set, set, set, set, stop, reversal, reversal],
    ...(earlier.length > 2 ? [rollback, rollback, rollback] : []),
    { kind: "run", service: pick("web", "worker"), builds: pick(true, true, false) },
    { kind: "stray" },
    { kind: "second stack" },
  );
}
