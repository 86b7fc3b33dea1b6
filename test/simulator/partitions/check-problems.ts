import { must } from "../../../src/base/assert.ts";
import type { Problem } from "../../../src/gen/skep/Problem.ts";
import { findProblems } from "../../../src/platform/problems/manager/detection/find-problems.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";

const nameMs = 60_000;
/** A path that only one end probes is named once a dead host would be down: a minute after the probes have failed. */
const nameOneSidedMs = 75_000;
const listEveryMs = 4_000;

/** What `skep status` lists. */
export function problemsOf({ leader, view }: Witness): Problem[] {
  const { clock, process } = must(leader, "a leader");
  return [...findProblems(view, clock.of(must(process, "its process")).now())].flat();
}

/** Checks that the problems name each broken path that is in use, and each node that is out of touch. */
export class ProblemCheck {
  readonly #witness: Witness;
  #listedMs = 0;
  #problems: readonly Problem[] = [];

  constructor(witness: Witness) {
    this.#witness = witness;
  }

  check(): void {
    const witness = this.#witness;
    const { ground, leader, view } = witness;
    if (leader === undefined) return;
    for (const host of witness.hosts) {
      const { name } = host;
      if (!witness.isInTouch(name, 0)) {
        // A drained node may be switched off on purpose.
        if (witness.activeHosts.includes(name)) this.#expect("lost node", [name]);
        continue;
      }
      if (witness.isInTouch(name) && view.get("node", name)?.status?.state === "DOWN")
        witness.tolerate(0, `${name} is down, though it has a way to the leader`);
      if (!ground.passes("control", name, leader.name))
        this.#expect("control link", [name, leader.name]);
      this.#checkDataPaths(host);
    }
  }

  #checkDataPaths({ name }: SimHost): void {
    const witness = this.#witness;
    const { ground } = witness;
    const isUsed = (one: string) =>
      ground.runs.some(({ host, end, task }) => host === one && !end && !task.jobIteration);
    for (const peer of ground.names) {
      if (ground.passes("large data", name, peer) || !witness.isInTouch(peer, 0)) continue;
      // A path that loses small packets too has a new fault, whose time begins then.
      const what = ground.passes("data", name, peer) ? "narrow data path" : "data path";
      if (isUsed(peer)) this.#expect(what, [name, peer], isUsed(name) ? nameMs : nameOneSidedMs);
    }
  }

  #expect(what: string, hosts: readonly string[], withinMs = nameMs): void {
    const witness = this.#witness;
    const { nowMs } = witness.world.timeline;
    if (nowMs >= this.#listedMs + listEveryMs) {
      this.#problems = problemsOf(witness);
      this.#listedMs = nowMs;
    }
    const isNamed = this.#problems.some(
      ({ object, text }) => object !== "service" && hosts.every((host) => text.includes(host)),
    );
    if (isNamed) witness.world.count(`${what} named`);
    else witness.tolerate(withinMs, `no problem names the ${what} ${hosts.join(" to ")}`);
  }
}
