import assert from "node:assert/strict";
import { isReleaseInProgress } from "../../../../src/model/releases.ts";
import type { User } from "../../../support/changes/steps.ts";
import { Clients, type Reply } from "../answers/clients.ts";
import type { SimGround } from "../ground.ts";
import { Checkout } from "./checkout.ts";
import { Oracle, type Request } from "./oracle.ts";
import { Programs } from "./programs.ts";
import { type Key, keys, type Values } from "./project.ts";

const pollMs = 500;
const waitMaxMs = 60_000;
const firstValues: Values = Object.fromEntries(keys.map((key) => [key, `${key}-first`]));

/** Two laptops and CI, which begin with the same private files. The oracle sees each of their commands. */
export class Team {
  readonly story: string[] = [];
  readonly events: string[] = [];
  readonly ground: SimGround;
  readonly clients: Clients;
  readonly programs: Programs;
  readonly oracle = new Oracle();
  readonly checkouts: Readonly<Record<User, Checkout>>;
  #count = 0;
  #checkedStarts = 0;

  constructor(ground: SimGround) {
    const checkoutOf = (user: User) => new Checkout(ground.folderOf(user), firstValues);
    [this.ground, this.clients] = [ground, new Clients(ground, this.story)];
    this.programs = new Programs(ground);
    this.checkouts = {
      owner: checkoutOf("owner"),
      colleague: checkoutOf("colleague"),
      ci: checkoutOf("ci"),
    };
  }

  newValue(key: Key, origin: string): string {
    this.#count += 1;
    return `${key}-${origin}-${this.#count}`;
  }

  async newestRelease(): Promise<number> {
    return (await this.ground.leader.releases.list("shop"))[0]?.Number ?? 0;
  }

  /** Waits for the end of what a command has begun, and checks the outcome. */
  async check(reply: Reply, request: Request): Promise<void> {
    await this.until(() => !this.#isBusy());
    this.checkStarts(request);
    if (reply.hasFailed) return;
    const { web } = this.programs;
    assert.ok(web, "web is down after a command has succeeded");
    this.oracle.checkSuccess(web.values, request);
    for (const key of keys)
      if (request.writes?.[key] || request.offers?.[key] || request.restores)
        for (const { newestEdits } of Object.values(this.checkouts)) delete newestEdits[key];
  }

  checkStarts(request: Request): void {
    const started = this.programs.containers.slice(this.#checkedStarts);
    this.#checkedStarts += started.length;
    for (const { service, version, values } of started)
      this.story.push(`  [${service} ${version} starts with ${Object.values(values).join(", ")}]`);
    this.oracle.checkStarts(started, request);
  }

  /** Waits until the condition has held in two polls in a row. */
  async until(condition: () => boolean): Promise<void> {
    for (let [waitedMs, polls] = [0, 0]; polls < 2; waitedMs += pollMs) {
      assert.ok(waitedMs < waitMaxMs, "the cluster does not come to rest");
      await this.ground.sleep(pollMs);
      polls = condition() ? polls + 1 : 0;
    }
  }

  get isReleasing(): boolean {
    return [...this.ground.leader.store.view().all("release")].some(isReleaseInProgress);
  }

  get isFarFromSchedule(): boolean {
    const second = new Date(this.ground.clock.now()).getUTCSeconds();
    return second >= 5 && second < 50;
  }

  get isMigrationHanging(): boolean {
    return this.programs.containers.some(
      ({ service, isUp, exit }) => service === "migrate" && isUp && !exit,
    );
  }

  #isBusy(): boolean {
    const view = this.ground.leader.store.view();
    const isUpdating = [...view.all("service")].some(
      ({ spec, updateStatus }) =>
        spec?.annotations?.name === "shop_web" &&
        ["UPDATING", "ROLLBACK_STARTED"].includes(updateStatus?.state ?? ""),
    );
    return isUpdating || (this.isReleasing && !this.isMigrationHanging);
  }
}
