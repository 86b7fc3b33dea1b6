import type { Random } from "../../../../src/base/random.ts";
import { oneOf } from "../../../support/changes/project.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { drawProject, type Project, type Server, serversOf } from "./project.ts";
import type { Version } from "./registry.ts";

/** The operator does not wait for the command, and takes the next step after `detachMs`. */
interface Detachable {
  readonly detachMs?: number;
}

export type Action = Detachable &
  (
    | {
        /** Pushes a version under the tag in the compose file, or under a new tag that the file then names. */
        readonly kind: "push" | "edit";
        readonly service: Server;
        readonly version: Version;
      }
    | { readonly kind: "update"; readonly service: Server; readonly version: Version }
    | { readonly kind: "revert" | "service rollback"; readonly service: Server }
    | { readonly kind: "deploy"; readonly service?: Server }
    | { readonly kind: "retry"; readonly service: Server; readonly command: string }
    | { readonly kind: "scale"; readonly replicas: number }
    | { readonly kind: "rollback"; readonly flags: readonly string[] }
    | { readonly kind: "set" | "rotate" | "lose node" }
  );

/** Whether the operator works on one service, or with releases of the stack. */
type Tool = "service" | "stack";

export interface Incident {
  readonly project: Project;
  readonly steps: readonly { readonly action: Action }[];
}

/** Draws `length` changes and reactions, some of which take several steps. */
export function drawIncident(seed: number, length: number): Incident {
  const random = seededRandom(seed);
  const project = drawProject(random);
  const actions: Action[] = [];
  let service: Server = "web";
  let tool: Tool = "stack";
  for (let at = 0; at < length; at += 1) {
    const isChange = at === 0 || random.float() < 0.25;
    if (isChange) service = oneOf(random, ["web", ...serversOf(project)]);
    if (at === 0 || random.float() < 0.4) tool = oneOf(random, ["service", "stack"]);
    actions.push(...(isChange ? drawChange : drawReaction)(random, service, tool, project));
  }
  if (random.float() < 0.3)
    actions.splice(oneOf(random, [0, ...actions.keys()]), 0, { kind: "lose node" });
  return { project, steps: actions.map((action) => ({ action })) };
}

function drawChange(random: Random, service: Server, tool: Tool, project: Project): Action[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const versionOf = (name: Server): Version => {
    const bad = pick("rejected", "never healthy", "exits", "crashes", "crashes late");
    if (name !== "web") return pick("good", "new format", "new format", "fails once", bad, bad);
    if (tool === "service") return pick("good", bad, bad, bad);
    // A stack has something to roll back only after a deploy that has succeeded.
    return pick("good", "good", bad, project.hasMigration ? "bad migration" : bad);
  };
  const detached = random.float() < 0.25 && { detachMs: pick(200, 1_500, 4_000, 8_000) };
  if (tool === "service")
    return [{ kind: "update", service, version: versionOf(service), ...detached }];
  const changed = serversOf(project).filter((name) => name === service || pick(true, false));
  return [
    ...changed.map((name) => ({
      kind: pick("push", "edit"),
      service: name,
      version: versionOf(name),
    })),
    { kind: "deploy", ...pick({}, {}, { service }), ...detached },
  ];
}

function drawReaction(random: Random, service: Server, tool: Tool): Action[] {
  const pick = <const T>(...items: T[]) => oneOf(random, items);
  const flags = [
    "--to 1",
    "--keep-variables",
    "--keep-changes",
    "--allow-downgrade",
    "--on-undo warn",
  ].filter(() => random.float() < 0.25);
  const rollback = { kind: "rollback", flags } as const;
  const retry = {
    kind: "retry",
    service,
    command: pick("update", "update --force", "resume"),
  } as const;
  const scale = { kind: "scale", replicas: pick(1, 2, 3, 4, 4, 5) } as const;
  const undo = { kind: "service rollback", service } as const;
  const change = pick<Action>(scale, { kind: "set" }, { kind: "rotate" });
  const redeploy: Action[] = [{ kind: "revert", service }, { kind: "deploy" }];
  return tool === "service"
    ? pick<Action[]>([retry], [retry, retry], [scale], [change], [undo], [undo])
    : pick<Action[]>([{ kind: "deploy" }], redeploy, [change], [change, rollback], [rollback]);
}
