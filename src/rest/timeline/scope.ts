import type { Measure } from "../../api/syntax/measures.ts";
import type { SubjectJson, UnusualJson } from "../../api/wire/history.ts";

/** What a timeline is about, by names. "" means all. */
export interface Scope {
  readonly stack: string;
  readonly service: string;
  readonly node: string;
}

/** What a neighbour can take away. */
const shared: readonly Measure[] = ["cpu", "memory", "size", "received", "sent"];

export function isInScope({ Kind, Name, Stack, Services }: SubjectJson, scope: Scope): boolean {
  if (scope.stack && scope.stack !== Stack) return false;
  return !scope.service || (Kind === "service" ? [Name] : Services).includes(scope.service);
}

/** Pure: the figures of the scope, then those of the `nodes` that it ran on, and what its neighbours there took. */
export function concerning(
  all: readonly UnusualJson[],
  scope: Scope,
  nodes: ReadonlySet<string>,
): UnusualJson[] {
  const own = all.filter(({ Subject }) => isInScope(Subject, scope));
  const around = all.filter(({ Subject, Measure, Extreme, Usual }) => {
    if (isInScope(Subject, scope)) return false;
    if (Subject.Kind === "node") return nodes.has(Subject.Name);
    const takes = shared.includes(Measure) && Extreme > (Usual ?? 0);
    return takes && Subject.Nodes.some((name) => nodes.has(name));
  });
  const latencies = own.filter(
    ({ Subject, Measure }) => Subject.Kind === "service" && Measure === "p95",
  );
  // A service with one route has the same latency as that.
  const repeats = ({ Subject, From }: UnusualJson) =>
    Subject.Kind === "route" &&
    latencies.some((one) => one.From === From && Subject.Services.includes(one.Subject.Name));
  const farthestFirst = (list: UnusualJson[]) => list.sort((a, b) => distance(b) - distance(a));
  return [...farthestFirst(own.filter((one) => !repeats(one))), ...farthestFirst(around)];
}

function distance({ Usual, Extreme }: UnusualJson): number {
  return Usual === null ? 1 : Math.abs(Extreme - Usual) / (Math.max(Extreme, Usual) || 1);
}
