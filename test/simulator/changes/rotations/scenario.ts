import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import type { User } from "../../../support/changes/steps.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { drawProject, type Key, keys, type Project } from "./project.ts";

export type Version = "good" | "crashes" | "bad migration" | "hangs";

export interface Deploy {
  readonly kind: "deploy";
  readonly user: User;
  /** Without it, the deploy brings no new commit. */
  readonly version?: Version;
  /** The value that the user replaces in a private file first. */
  readonly edit?: Key;
  /** CI's shell gets a new value of DB or the running one, and keeps it for later deploys. */
  readonly shell?: "new" | "running" | "none";
  readonly lacksFiles?: boolean;
  /** How the release is cancelled if its migration hangs. */
  readonly cancel?: "--cancel" | "rollback" | "console" | "api";
  /** Whether the user answers a refusal. */
  readonly insists: boolean;
}

export interface Rollback {
  readonly kind: "rollback";
  readonly via: "skep" | "--to" | "console" | "api" | "service" | "service --to" | "docker";
  /** For the last three. */
  readonly service: "web" | "migrate" | "report";
  /** How many releases or revisions it goes back, if it names one. */
  readonly back: number;
  readonly restores: boolean;
  readonly insists: boolean;
}

export type Action =
  | Deploy
  | Rollback
  /** `env set`, `secret update` or `config update`. With a wrong value, `web` or the migration fails. */
  | { readonly kind: "rotate"; readonly key: Key; readonly isWrong?: boolean }
  | { readonly kind: "unset"; readonly key: Key }
  | { readonly kind: "import"; readonly user: User; readonly key: Key }
  /** The user writes the running values into the private files, and does not deploy yet. */
  | { readonly kind: "copy"; readonly user: User }
  /** `service update` gives `web` another image. */
  | { readonly kind: "update"; readonly version: Version }
  | { readonly kind: "stop and start" | "restart" }
  | { readonly kind: "run"; readonly service: "migrate" | "report" };

export interface Step {
  readonly action: Action;
  /** It happens while the migration of `action` hangs. */
  readonly meanwhile?: Action;
}

export interface RotationsScenario {
  readonly project: Project;
  readonly steps: readonly Step[];
}

export function drawRotations(seed: number, length: number): RotationsScenario {
  const random = seededRandom(seed);
  const project = drawProject(random);
  return { project, steps: Array.from({ length }, () => drawSteps(random, project)).flat() };
}

function drawSteps(random: Random, { isSolo, reads }: Project): Step[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const user = isSolo ? "owner" : pick("owner", "colleague", "ci", "ci");
  const [key, variable] = [pick("DB", ...keys), pick("DB", "DB", "MAIL", "SMTP")];
  const insists = pick(true, false);
  const lacksFiles = user === "ci" && pick(true, false);
  const plain = { kind: "deploy", user, ...(lacksFiles && { lacksFiles }), insists } as const;
  const edited = { ...plain, ...(!lacksFiles && { edit: key }) };
  const deploy = pick<Deploy>(plain, edited);
  const shell = { ...plain, user: "ci", shell: pick("new", "new", "running", "none") } as const;
  const rotate = { kind: "rotate", key } as const;
  const rollback: Rollback = {
    kind: "rollback",
    via: pick("skep", "skep", "--to", "console", "api", "service", "service --to", "docker"),
    service: pick("web", "web", "web", "migrate", "report"),
    back: pick(1, 1, 2, 3),
    restores: pick(true, false, false, false, false),
    insists,
  };
  const cancel = pick("--cancel", "rollback", "console", "api");
  const hang = { ...deploy, version: "hangs", cancel } as const;
  const bounce = { kind: pick("stop and start", "restart") };
  const steps = (...actions: Action[]) => actions.map((action) => ({ action }));
  return pick<Step[]>(
    steps(deploy),
    steps(edited),
    steps({ ...deploy, version: "good" }),
    steps({ ...deploy, version: "good" }, rollback),
    steps({ ...deploy, version: pick("crashes", "bad migration") }, ...pick([], [], [bounce])),
    [{ action: hang, ...(pick(true, false) && { meanwhile: rotate }) }],
    steps(isSolo || reads === "env_file" ? edited : shell),
    steps(rotate),
    steps(rotate, pick<Action>(plain, rollback)),
    steps({ ...rotate, isWrong: true }, ...pick([], [bounce])),
    steps({ kind: "unset", key: variable }),
    steps({ kind: "import", user, key: variable }),
    steps({ kind: "copy", user }, ...pick<Action[]>([], [plain])),
    steps(rollback),
    steps(
      pick<Action>({ kind: "update", version: pick("good", "crashes") }, bounce, {
        kind: "run",
        service: pick("migrate", "report"),
      }),
    ),
  );
}
