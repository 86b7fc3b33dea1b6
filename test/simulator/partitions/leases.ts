import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { SimWorld } from "../cluster/world.ts";
import { type Ground, stranger } from "./ground.ts";
import { pick } from "./workloads.ts";

export const addressChanges = [
  "new address",
  "address of another host",
  "addresses swapped",
  "address passed between a manager and a worker",
  "address taken by a stranger",
] as const;

/** The chances that a host which boots gets another host's address, and otherwise an unused one. */
const policies = [
  { reused: 0, fresh: 0.5 },
  { reused: 0, fresh: 1 },
  { reused: 0.5, fresh: 0.5 },
  { reused: 1, fresh: 0.5 },
] as const;

/** A DHCP server that forgets the leases of hosts that are off. */
export class Leases {
  /** Whether this seed changes addresses at all. */
  readonly isDynamic: boolean;
  readonly #world: SimWorld;
  readonly #ground: Ground;
  readonly #random: Random;
  readonly #policy: (typeof policies)[number];
  /** The host that had each address when it was last switched off. */
  readonly #released = new Map<string, string>();
  #freshCount = 0;

  constructor(world: SimWorld, ground: Ground, random: Random) {
    this.#world = world;
    this.#ground = ground;
    this.#random = random;
    this.isDynamic = random.float() < 0.5;
    this.#policy = pick(random, policies);
  }

  /** Must be called when a host has lost power. */
  release(host: string): void {
    if (!this.isDynamic) return;
    const ip = this.#ground.ipOf(host);
    this.#released.set(ip, host);
    if (this.#random.float() > 0.1) return;
    this.#world.timeline.plan(
      randomInteger(this.#random, 1_000, 30_000),
      undefined,
      "lease",
      () => {
        if (!this.#isFree(ip)) return;
        this.#ground.holders.set(ip, stranger);
        this.#ground.tell(`${stranger} takes ${ip}`);
        this.#world.count("address taken by a stranger");
      },
    );
  }

  /** Gives a host that is about to boot its address: `wanted` if that is free. */
  renew(host: string, wanted?: string): void {
    if (!this.isDynamic) return;
    const ground = this.#ground;
    const before = ground.ipOf(host);
    const ip = wanted !== undefined && this.#isFree(wanted) ? wanted : this.#draw(before);
    ground.assign(host, ip);
    if (ip === before) return;
    const other = this.#released.get(ip);
    const { count } = this.#world;
    ground.tell(`${host} moves from ${before} to ${ip}${other ? `, which ${other} had` : ""}`);
    count(other ? "address of another host" : "new address");
    if (other && ground.ipOf(other) === before) count("addresses swapped");
    if (other && other[0] !== host[0]) count("address passed between a manager and a worker");
  }

  #draw(before: string): string {
    const random = this.#random;
    const free = [...this.#released.keys()].filter((ip) => ip !== before && this.#isFree(ip));
    if (free.length > 0 && random.float() < this.#policy.reused) return pick(random, free);
    if (this.#isFree(before) && random.float() >= this.#policy.fresh) return before;
    return `10.77.1.${++this.#freshCount}`;
  }

  #isFree(ip: string): boolean {
    const holder = this.#ground.holders.get(ip);
    return holder === undefined || !this.#ground.isOn(holder);
  }
}
