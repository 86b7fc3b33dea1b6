import type { EventJson } from "../../api/wire/event.ts";
import type { Health, Tone } from "../state/health.ts";

/** An event of the swarm in words. */
export interface EventRow extends Health {
  readonly timeMs: number;
  /** Such as "service". */
  readonly kind: string;
  readonly id: string;
  readonly name: string;
  readonly details: readonly string[];
  /** It says only that something has changed. Most of these are the swarm's own bookkeeping. */
  readonly isBare: boolean;
}

const actions: Readonly<Record<string, Health>> = {
  create: { tone: "good", text: "created" },
  update: { tone: "idle", text: "changed" },
  remove: { tone: "idle", text: "removed" },
  fail: { tone: "bad", text: "task failed" },
};

/** New values that say more than "changed". The first that an event has becomes its title. */
const titles: readonly (readonly [fact: string, value: string, tone: Tone, text: string])[] = [
  ["updatestate", "updating", "busy", "update started"],
  ["updatestate", "paused", "bad", "update paused"],
  ["updatestate", "completed", "good", "update completed"],
  ["updatestate", "rollback_started", "busy", "rollback started"],
  ["updatestate", "rollback_paused", "bad", "rollback paused"],
  ["updatestate", "rollback_completed", "good", "rollback completed"],
  ["state", "down", "bad", "down"],
  ["state", "ready", "good", "ready"],
  ["reachability", "unreachable", "bad", "unreachable"],
  ["leader", "true", "good", "became the leader"],
];

/** Pure. */
export function eventRow({ Type, Action, Actor, timeNano }: EventJson): EventRow {
  const facts = Actor.Attributes;
  const [titled, , tone, text] =
    titles.find(([fact, value]) => facts[`${fact}.new`] === value) ?? [];
  const changes = Object.keys(facts)
    .flatMap((key) => /^(.*)\.new$/.exec(key)?.[1] ?? [])
    .filter((fact) => fact !== titled && fact !== "updatestate")
    .map((fact) => `${fact} ${brief(facts[`${fact}.old`])} → ${brief(facts[`${fact}.new`])}`);
  const { task, node, cause, count, name } = facts;
  const details = [
    ...changes,
    facts["autoscale.reason"],
    cause && `${task}${node ? ` on ${node}` : ""}: ${cause.replace(/^task: /, "")}`,
    Number(count) > 1 && `${count} tasks have failed since the previous record`,
  ].flatMap((detail) => detail || []);
  return {
    ...(tone && text ? { tone, text } : (actions[Action] ?? { tone: "idle", text: Action })),
    timeMs: timeNano / 1e6,
    kind: Type,
    id: Actor.ID,
    name: name || Actor.ID,
    details,
    isBare: Action === "update" && titled === undefined && details.length === 0,
  };
}

function brief(value: string | undefined): string {
  return value?.replace(/(sha256:[\da-f]{12})[\da-f]+/, "$1…") || "none";
}
