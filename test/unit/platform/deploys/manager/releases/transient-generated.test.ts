import assert from "node:assert/strict";
import * as fc from "fast-check";
import { must } from "../../../../../../src/base/assert.ts";
import { ClusterError, isClusterError } from "../../../../../../src/base/errors.ts";
import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import { isReleaseInProgress } from "../../../../../../src/model/releases.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const names = ["db", "api", "web", "tool"] as const;
type Name = (typeof names)[number];

const aName = fc.constantFrom(...names);
const someNames = fc.subarray([...names], { minLength: 1, maxLength: 2 });
const aCommand = fc.record({
  action: fc.oneof(
    { weight: 1, arbitrary: fc.record({ kind: fc.constant("deploy"), services: someNames }) },
    {
      weight: 2,
      arbitrary: fc.record({ kind: fc.constantFrom("update", "scale", "remove"), service: aName }),
    },
  ),
  /** The first service of a deploy never becomes healthy, so the others wait. */
  hangs: fc.boolean(),
  losesLeader: fc.boolean(),
  seconds: fc.integer({ min: 1, max: 6 }),
});
type Command = typeof aCommand extends fc.Arbitrary<infer Value> ? Value : never;

/** Runs commands, each as a user of its own, and notes what the leader has accepted. */
class Team {
  readonly cluster = new ReleaseCluster();
  /** The accepted commands in their order, with what each wants of its services. */
  readonly accepted: { user: string; wants: Map<Name, string>; isDeploy: boolean }[] = [];
  /** By user, because the leader soon forgets them. */
  readonly releases = new Map<string, Release>();
  /** By user, the number of commands that had begun when the release failed. */
  readonly failedAfter = new Map<string, number>();
  #begun = 0;

  constructor() {
    this.cluster.memory.store.subscribe(() => {
      for (const release of this.cluster.view.all("release")) {
        const user = release.origin?.user ?? "";
        this.releases.set(user, release);
        if (release.failure) this.failedAfter.getOrInsert(user, this.#begun);
      }
    });
  }

  /** The image and the replicas, or "removed". */
  stateOf(name: Name): string {
    const service = this.cluster.view.byName("service", `shop_${name}`);
    if (service === undefined || service.pendingDelete) return "removed";
    return `${service.spec?.task?.container?.image} ${service.spec?.replicated?.replicas}`;
  }

  async run({ action, hangs, losesLeader, seconds }: Command): Promise<void> {
    const user = `user${this.accepted.length}`;
    this.#begun = this.accepted.length + 1;
    const wants =
      action.kind === "deploy"
        ? await this.#deploy(user, action.services, hangs)
        : await this.#change(user, action.kind, action.service);
    if (wants.size > 0) this.accepted.push({ user, wants, isDeploy: action.kind === "deploy" });
    if (losesLeader) this.cluster.memory.proposer.refusal = new ClusterError("NOT_LEADER", "");
    await this.cluster.run(seconds);
  }

  // Each service depends on the one before it.
  async #deploy(user: string, chosen: readonly Name[], hangs: boolean) {
    const imageAt = (at: number) => `${hangs && at === 0 ? "hangs" : "good"}:${user}`;
    const services = chosen.map((name, at) =>
      step(name, imageAt(at), {}, at > 0 ? { [`${chosen[at - 1]}`]: "service_healthy" } : {}),
    );
    try {
      await this.cluster.request({ isTransient: true, prune: "none", services, origin: { user } });
      return new Map(chosen.map((name, at) => [name, `${imageAt(at)} 1`]));
    } catch (error) {
      if (!isClusterError(error) || error.details["reason"] !== "stack-busy") throw error;
      return new Map<Name, string>();
    }
  }

  async #change(user: string, kind: "update" | "scale" | "remove", name: Name) {
    if (this.stateOf(name) === "removed") return new Map<Name, string>();
    const { control, view } = this.cluster;
    const { id, meta, spec } = must(view.byName("service", `shop_${name}`), name);
    const change =
      kind === "scale"
        ? { replicated: { replicas: (spec?.replicated?.replicas ?? 0) + 1 } }
        : { task: { ...spec?.task, container: { image: `good:${user}` } } };
    const update = { serviceId: id, version: meta?.version ?? null, byHand: { user } };
    if (kind === "remove") await control.removeService({ ref: id });
    else await control.updateService({ ...update, spec: { ...spec, ...change } });
    return new Map([[name, this.stateOf(name)]]);
  }
}

describe("generated changes beside a waiting stack deploy", function () {
  this.timeout(60_000);

  it("all stay in effect, or belong to a deploy that says why it has failed", async () => {
    const property = fc.asyncProperty(fc.array(aCommand, { maxLength: 3 }), async (commands) => {
      const team = new Team();
      const calm = { hangs: false, losesLeader: false };
      await team.run({ ...calm, action: { kind: "deploy", services: [...names] }, seconds: 15 });
      const services: Name[] = ["db", "web"];
      await team.run({ ...calm, action: { kind: "deploy", services }, hangs: true, seconds: 3 });
      for (const command of commands) await team.run(command);
      await team.cluster.run(10);
      for (const service of names.filter((name) => team.stateOf(name).startsWith("hangs")))
        await team.run({ ...calm, action: { kind: "update", service }, seconds: 1 });
      await team.cluster.run(40);

      for (const [at, { user, wants, isDeploy }] of team.accepted.entries()) {
        const later = team.accepted.slice(at + 1, team.failedAfter.get(user));
        const untouched = [...wants].filter(([name]) => later.every((one) => !one.wants.has(name)));
        const release = isDeploy ? must(team.releases.get(user), "the release") : undefined;
        assert.ok(!release || !isReleaseInProgress(release), `the deploy of ${user} hangs`);
        if (release?.failure) assert.ok(untouched.length < wants.size, release.failure.message);
        else for (const [name, want] of untouched) assert.equal(team.stateOf(name), want, name);
      }
    });
    await fc.assert(property, { numRuns: 30 });
  });
});
