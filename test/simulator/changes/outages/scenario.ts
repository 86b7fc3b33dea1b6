import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { type Part, type Project, parts } from "./project.ts";

export type Action =
  /**
   * Gives a part of the spec a new value. A broken value makes the program crash, and a missing image is rejected. A
   * program that waits stays up while its dependency is away. A release that fails does so in another service.
   */
  | {
      readonly kind: "change";
      readonly part: Part;
      readonly isBroken?: true;
      readonly isMissing?: true;
      readonly waits?: true;
      readonly failsRelease?: true;
    }
  | { readonly kind: "scale"; readonly replicas: number }
  /** A rollback to the revision that is so many before the current one. */
  | { readonly kind: "restore"; readonly back: number }
  /** "outage" and "recovery" are those of the dependency, which takes the newest password with "new password". */
  | { readonly kind: "outage" | "recovery" | "new password" | "old password" | "images arrive" }
  | { readonly kind: "restart" | "unchanged write" | "resume" | "undo" | "redeploy" };

/** An incident of one service whose dependency fails, or accepts the password of only one version. */
export interface Outage {
  readonly project: Project;
  readonly steps: readonly { readonly action: Action }[];
}

/** Draws `length` episodes, some of which take several steps. */
export function drawOutage(seed: number, length: number): Outage {
  const random = seededRandom(seed);
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const isPeriodic = random.float() < 0.15;
  const project: Project = {
    // A release does not accept a command that keeps ending.
    tool: isPeriodic ? "service" : pick("service", "service", "stack deploy", "deploy", "deploy"),
    replicas: pick(1, 1, 2, 3),
    order: pick("start-first", "stop-first"),
    parallelism: pick(1, 1, 2, 0),
    failureAction: pick("pause", "pause", "rollback", "rollback", "continue"),
    hasHealthCheck: !isPeriodic && pick(true, false),
    hasVolume: pick(true, false, false),
    isPeriodic,
  };
  const actions = Array.from({ length }, () => drawEpisode(random, project)).flat();
  return { project, steps: actions.map((action) => ({ action })) };
}

function drawEpisode(random: Random, { tool, isPeriodic }: Project): Action[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const change = (): Action =>
    pick<Action>(
      { kind: "change", part: pick(...parts.filter((part) => part !== "password")) },
      { kind: "change", part: pick("image", "mode"), ...pick({}, { isBroken: true }) },
    );
  const reaction = (): Action =>
    pick<Action>(
      { kind: pick("restart", "unchanged write", "resume", "redeploy") },
      { kind: pick("restart", "undo", "undo") },
      pick<Action>(
        { kind: "scale", replicas: pick(1, 2, 4) },
        { kind: "restore", back: pick(0, 1, 2) },
      ),
    );
  const some = (draw: () => Action) => Array.from({ length: pick(0, 1, 1, 2) }, draw);
  const meanwhile = () => some(() => pick(change, reaction, reaction)());
  const [password, follows] = [
    { kind: "change", part: "password" },
    { kind: "new password" },
  ] as const;
  const fromZero = { kind: "scale", replicas: pick(1, 3) } as const;
  const waits = isPeriodic ? {} : pick({}, { waits: true }, { waits: true });
  const away = (): Action[] => [
    { kind: "outage" },
    ...pick([], some(reaction)),
    { kind: "recovery" },
  ];
  const failedRelease = (): Action[] => [
    { kind: "change", part: pick("image", "mode", "label"), failsRelease: true },
    ...pick<Action[]>([], [{ kind: "change", part: "image", ...pick({}, { isBroken: true }) }]),
    { kind: "undo" },
  ];
  return pick<() => Action[]>(
    ...(tool === "deploy" ? [failedRelease, failedRelease] : []),
    () => [{ ...password, ...waits }, ...away(), ...some(reaction)],
    () => [{ kind: "outage" }, { ...password, ...waits }, { kind: "recovery" }, ...away()],
    () => [change(), ...some(reaction)],
    () => [change(), ...some(reaction), { kind: "undo" }],
    () => [
      { kind: "outage" },
      ...meanwhile(),
      ...meanwhile(),
      { kind: "recovery" },
      ...some(reaction),
    ],
    () => [
      { kind: "change", part: "image", isMissing: true, ...pick({}, { isBroken: true }) },
      { kind: "images arrive" },
      { kind: "outage" },
      { kind: "recovery" },
    ],
    () => [follows, password, { kind: "undo" }, { kind: "old password" }],
    () => [follows, password, ...some(reaction)],
    () => [password, ...some(reaction), follows],
    () => [{ kind: "scale", replicas: 0 }, change(), fromZero, ...some(reaction)],
  )();
}
