import { errorMessage } from "../../../src/base/errors.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import { type SimProfile, volumesProfileOf } from "../cluster/profile.ts";
import { healedMaxMs, SimWorld, type WorldOptions } from "../cluster/world.ts";
import { EditingOracle } from "./editing-oracle.ts";
import { EditingUser } from "./editing-user.ts";
import { badImages } from "./project.ts";
import { ServingOracle } from "./serving-oracle.ts";

/** One of so many seeds has no faults and more bad versions, so that the right outcome of a release is known. */
const calmEvery = 3;
/** In one of so many, the user first deploys into a broken stack. */
const breaksEvery = 7;

/** One run of the editing user: edits under faults, and then a plain deploy that must serve the right data. */
export class EditingSim {
  readonly world: SimWorld;
  readonly operations: number;
  readonly #oracle: EditingOracle;
  readonly #serving: ServingOracle;
  /** The calm seeds take these in turn, so that thirty seeds in a row deploy each. */
  readonly #badImage: string | undefined;
  readonly #breaks: boolean;
  readonly #user: EditingUser;

  constructor(options: WorldOptions) {
    const world = new SimWorld(options, editingProfileOf);
    this.world = world;
    this.#breaks = options.seed % breaksEvery === 3;
    this.operations = randomInteger(world.surroundings().random, 2, 6);
    this.#oracle = new EditingOracle(world.report, world.count);
    this.#serving = new ServingOracle(world, options.seed % calmEvery === 0);
    this.#user = new EditingUser(world, this.#oracle, this.#serving);
    const volumes = world.addVolumes(this.#oracle);
    if (this.#serving.isCalm)
      this.#badImage = badImages[(options.seed / calmEvery) % badImages.length];
    else volumes.aimFaults(this.#user, false);
  }

  async run(): Promise<void> {
    try {
      await this.#edit();
      await this.#conclude();
    } catch (cause) {
      throw new Error([errorMessage(cause), ...this.#user.story].join("\n"), { cause });
    }
  }

  async #edit(): Promise<void> {
    const { world } = this;
    await world.begin();
    await this.#settle();
    if (this.#serving.isCalm) this.#serving.start();
    else world.faults.start();
    this.#user
      .run(this.operations, this.#badImage, this.#breaks)
      .catch((error: unknown) => world.report(String(error)));
    while (!this.#user.isStopping) await world.step();
    world.faults.heal();
  }

  async #conclude(): Promise<void> {
    const { world } = this;
    const user = this.#user;
    await this.#settle();
    await world.mustAnswer("end of the drains", () => user.endDrains());
    await world.mustAnswer("deploy", () => user.deployLast());
    void user.chooseCopies();
    await world.untilAllRuns();
    await this.#settle(() => this.#oracle.whyNotAtHome());
    const failure = user.newestRelease()?.failure;
    if (failure) throw new Error(`the last release has failed: ${failure.message}`);
    this.#oracle.conclude();
    await world.step();
  }

  async #settle(why = () => this.world.whyUnsettled()): Promise<void> {
    await this.world.until(
      () => why() === undefined,
      healedMaxMs,
      () => why() ?? "it did at last",
    );
  }
}

// Most of a run with three managers is spent in Raft, which has its own seeds. A lone leader is replaced too, when it restarts.
function editingProfileOf(random: Random): SimProfile {
  return {
    ...volumesProfileOf(random),
    managers: random.float() < 0.1 ? 3 : 1,
    faultEveryMs: 2_000 + 8_000 * random.float(),
    snapshotEntries: 100,
  };
}
