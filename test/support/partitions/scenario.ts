import { must } from "../../../src/base/assert.ts";
import { seededRandom } from "../seeded-random.ts";
import { between, type Fault, type NodeFault, type PathFault } from "./faults.ts";
import type { Layout } from "./serving-cluster.ts";

export const scenarioNodes = [1, 2, 3, 4];

export interface Episode {
  /** They last at the same time. */
  readonly faults: readonly Fault[];
  /** The order in which the user replaces all tasks of `web` meanwhile. */
  readonly update?: "start-first" | "stop-first";
}

export interface Scenario {
  readonly layout: Layout;
  /** The first hits only the control plane. In half of the seeds, a node misses an update in a third one. */
  readonly episodes: readonly Episode[];
}

/** Any four seeds in a row have one and three managers, each plain and encrypted. */
export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const pick = <T>(all: readonly T[]) =>
    must(all[Math.floor(random.float() * all.length)], "a choice");
  const otherThan = (node: number) => scenarioNodes.filter((other) => other !== node);
  const managers = seed % 2 === 0 ? 1 : 3;
  const dataOn = pick(scenarioNodes);
  const webOn = otherThan(pick(scenarioNodes));

  const onNode = (...kinds: NodeFault["kind"][]) => [
    { kind: pick(kinds), node: pick(scenarioNodes) },
  ];
  const onPaths = (kind: PathFault["kind"]): Fault[] => {
    const node = pick(scenarioNodes);
    const others = pick([otherThan(node), [pick(otherThan(node))]]);
    const outward = others.map((to) => ({ kind, from: node, to }));
    const inward = others.map((from) => ({ kind, from, to: node }));
    return pick([outward, inward, [...outward, ...inward]]);
  };
  const ofDaemon = () => onNode("daemon stopped", "daemon killed", "daemon frozen");
  const ofLinks = () => onPaths("control");
  const ofData = () => onPaths(pick(["data", "large data", "all"] as const));
  const ofHost = () => onNode("host dead", "link lost");
  const ofTask = (): Fault[] => [{ kind: "database crashed", node: dataOn }];
  const none = () => [];
  const any = [ofDaemon, ofLinks, ofData, ofHost, ofTask, none, none];

  const choices: (() => Fault[])[][][] = [
    [
      [ofDaemon, ofLinks],
      [ofDaemon, ofLinks],
      [ofLinks, none],
    ],
    [[ofData, ofData, ofHost], any, any],
  ];
  const episodes = choices.map((draws) => ({
    faults: distinct(draws.flatMap((kinds) => pick(kinds)())),
  }));
  const node = pick(otherThan(1));
  const missedUpdate: Episode = {
    faults: pick<Fault[]>([
      [{ kind: pick(["daemon stopped", "daemon killed", "daemon frozen"] as const), node }],
      between("control", node, otherThan(node)),
    ]),
    update: pick(["start-first", "stop-first"] as const),
  };
  return {
    layout: { kind: "skepd", managers, isEncrypted: seed % 4 >= 2, webOn, dataOn },
    episodes: [0, 3].includes(seed % 4) ? [...episodes, missedUpdate] : episodes,
  };
}

function distinct(faults: readonly Fault[]): Fault[] {
  const keyOf = (fault: Fault) =>
    "node" in fault && fault.kind !== "database crashed" ? fault.node : JSON.stringify(fault);
  return [...new Map(faults.map((fault) => [keyOf(fault), fault])).values()];
}
