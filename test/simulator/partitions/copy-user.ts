import { must } from "../../../src/base/assert.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { HistoryCheck } from "./check-history.ts";
import { problemsOf } from "./check-problems.ts";
import type { SimHost } from "./host.ts";
import type { Witness } from "./witness.ts";
import { pick, plainService } from "./workloads.ts";

/** The service that the user updates. An older history would downgrade it. */
const updatedName = "store";
const lookEveryMs = 5_000;

/** The user of a swarm whose machines are copied, who deploys, and runs what `skep status` advises. */
export class CopyUser {
  readonly #witness: Witness;
  readonly #check: HistoryCheck;
  readonly #random: Random;
  #lookedMs = 0;

  constructor(witness: Witness, check: HistoryCheck, random: Random) {
    this.#witness = witness;
    this.#check = check;
    this.#random = random;
  }

  /** Creates a service, or updates one, on the first leader among the machines. Does nothing without one. */
  deploy(machines: readonly SimHost[]): void {
    const { ground, world } = this.#witness;
    const random = this.#random;
    const host = machines.find(
      ({ name, manager }) => manager?.leadership?.isLeading && !ground.away.has(name),
    );
    const { control, store } = host?.manager ?? {};
    if (!host || !control || !store) return;
    const number = this.#check.deploys.size + 1;
    const image = `ok:${100 + number}`;
    this.#check.deploys.set(image, host.history.now());
    const updated = store.view().byName("service", updatedName);
    const isUpdate = updated !== undefined && random.float() < 0.5;
    const name = updated && !isUpdate ? `app${number}` : updatedName;
    const mode = pick(random, [
      { global: {} },
      { replicated: { replicas: 1 } },
      { replicated: { replicas: randomInteger(random, 2, 4) } },
    ]);
    const spec = isUpdate
      ? structuredClone(must(updated.spec, "a spec"))
      : plainService(name, image, mode);
    must(spec.task?.container, "a container").image = image;
    ground.tell(`deploy on ${host.name}: ${name} with ${image}`);
    const rest = {
      version: updated?.meta?.version ?? null,
      registryAuthFrom: "spec",
      rollback: false,
    };
    const answer = isUpdate
      ? control.updateService({ serviceId: updated.id, spec, ...rest })
      : control.createService({ spec });
    answer.then(
      () => world.count("deploy between copies"),
      (error: unknown) => ground.tell(`the deploy is refused: ${String(error)}`),
    );
  }

  /** Accepts the leader's state if a problem advises it. */
  followAdvice(): void {
    const witness = this.#witness;
    const { ground, world, leader } = witness;
    if (leader === undefined || world.timeline.nowMs < this.#lookedMs + lookEveryMs) return;
    this.#lookedMs = world.timeline.nowMs;
    if (!problemsOf(witness).some(({ text }) => text.includes('run "skep swarm accept-state"')))
      return;
    ground.tell(`accept the state of ${leader.name}`);
    const host = witness.hosts.find(({ manager }) => manager === leader);
    this.#check.onAccepted(must(host, "the leader's host").history);
    leader.control?.acceptState({}).then(
      () => world.count("older state accepted"),
      (error: unknown) => world.report(`the acceptance fails: ${String(error)}`),
    );
  }
}
