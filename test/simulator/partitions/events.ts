import { must } from "../../../src/base/assert.ts";
import { isClusterError } from "../../../src/base/errors.ts";
import { type Random, randomInteger } from "../../../src/base/random.ts";
import type { ServiceSpec } from "../../../src/gen/skep/ServiceSpec.ts";
import { type Request, setAvailability } from "../cluster/volume-client.ts";
import type { SimWorld } from "../cluster/world.ts";
import type { Ground, Run, Traffic } from "./ground.ts";
import { runName } from "./ground.ts";
import type { SimHost } from "./host.ts";
import type { Leases } from "./leases.ts";
import type { Witness } from "./witness.ts";
import { hasHealthCheck, pick, roomFor } from "./workloads.ts";

export const controlFaults = [
  "daemon stopped",
  "daemon frozen",
  "control link cut",
  "control link to the leader cut",
  "control links to the managers cut",
  "all control links cut",
] as const;

export const otherFaults = [
  "power lost",
  "host unplugged",
  "two hosts parted",
  "data path dropped",
  "all data paths dropped",
  "MTU of a path lowered",
  "MTU of all paths lowered",
] as const;

export const changes = ["crash", "update", "scaling", "drain", "node removal", "restore"] as const;

export const shutdownMs = 3_000;

export type Fault = (typeof controlFaults)[number] | (typeof otherFaults)[number];
export type Change = (typeof changes)[number];

/** Makes faults and changes happen. It chooses their victims at that moment, and leaves out what has none. */
export class Events {
  readonly #world: SimWorld;
  readonly #witness: Witness;
  readonly #ground: Ground;
  readonly #random: Random;
  readonly #leases: Leases;
  /** The hosts that were drained or removed. */
  readonly #retired = new Set<string>();
  #lastVictim: SimHost | undefined;
  #version = 1;
  #updatedMs = 0;

  constructor(witness: Witness, random: Random, leases: Leases) {
    this.#leases = leases;
    this.#witness = witness;
    this.#world = witness.world;
    this.#ground = witness.ground;
    this.#random = random;
  }

  inject(fault: Fault, forMs: number): void {
    const host = this.#pickVictim();
    const hit = this.#hit(fault, host, forMs);
    if (hit === undefined) return;
    this.#lastVictim = host;
    this.#witness.hasOnlyControlFaults &&= controlFaults.some((one) => one === fault);
    this.#world.count(fault);
    this.#ground.tell(`${fault}: ${hit.where}`);
    this.#world.timeline.plan(forMs, undefined, "mend", () => {
      this.#ground.tell(`end of "${fault}: ${hit.where}"`);
      hit.mend();
    });
  }

  change(change: Change): void {
    if (change === "crash") this.#crash(() => true);
    else if (change === "restore") this.#restore();
    else if (change === "update" || change === "scaling") this.#update(change);
    else this.#retire(change);
  }

  // Faults meet more often on one host than by chance.
  #pickVictim(): SimHost {
    const any = pick(this.#random, this.#witness.hosts);
    return this.#random.float() < 0.3 ? (this.#lastVictim ?? any) : any;
  }

  #hit(fault: Fault, host: SimHost, forMs: number): { where: string; mend(): void } | undefined {
    const all = this.#witness.hosts.filter((other) => other !== host);
    const one = [pick(this.#random, all)];
    switch (fault) {
      case "control link cut":
        return this.#cut(["control"], host, one);
      case "control link to the leader cut":
        return this.#cut(
          ["control"],
          host,
          all.filter(({ name }) => name === this.#witness.leader?.name),
        );
      case "control links to the managers cut":
        return this.#cut(
          ["control"],
          host,
          all.filter(({ manager }) => manager),
        );
      case "all control links cut":
        return this.#cut(["control"], host, all);
      case "host unplugged":
        return this.#cut(["control", "data"], host, all);
      case "two hosts parted":
        return this.#cut(["control", "data"], host, one);
      case "data path dropped":
        return this.#cut(["data"], host, one);
      case "all data paths dropped":
        return this.#cut(["data"], host, all);
      case "MTU of a path lowered":
        return this.#cut(["large data"], host, one);
      case "MTU of all paths lowered":
        return this.#cut(["large data"], host, all);
      default:
        if (this.#ground.away.has(host.name)) return undefined;
        if (fault === "power lost") return this.#cutPower(host, must(one[0], "another host"));
        if (fault === "daemon frozen") host.freeze(forMs);
        else host.stop(false);
        return { where: host.name, mend: () => host.start() };
    }
  }

  /** If addresses change, `neighbour` may reboot at the same moment, and get the host's address. */
  #cutPower(host: SimHost, neighbour: SimHost) {
    const ip = this.#ground.ipOf(host.name);
    this.#powerOff(host);
    const isIdle = !this.#ground.away.has(neighbour.name);
    if (this.#leases.isDynamic && isIdle && this.#random.float() < 0.5) {
      this.#powerOff(neighbour);
      const offMs = randomInteger(this.#random, 1_000, 8_000);
      this.#world.timeline.plan(offMs, undefined, "boot", () => this.#boot(neighbour, ip));
    }
    return { where: host.name, mend: () => this.#boot(host) };
  }

  #powerOff(host: SimHost): void {
    this.#ground.tell(`off: ${host.name}`);
    host.stop(true);
    this.#leases.release(host.name);
  }

  #boot(host: SimHost, ip?: string): void {
    this.#ground.tell(`boot: ${host.name}`);
    this.#leases.renew(host.name, ip);
    host.start();
  }

  #cut(kinds: readonly Traffic[], { name }: SimHost, others: readonly SimHost[]) {
    if (others.length === 0) return undefined;
    const ground = this.#ground;
    const way = pick(this.#random, ["to", "from", "to and from"]);
    const cuts = kinds.flatMap((traffic) =>
      others.flatMap((other) => [
        ...(way === "from" ? [] : [{ traffic, from: name, to: other.name }]),
        ...(way === "to" ? [] : [{ traffic, from: other.name, to: name }]),
      ]),
    );
    ground.cuts = [...ground.cuts, ...cuts];
    return {
      where: `${name} ${way} ${others.map((other) => other.name).join(", ")}`,
      mend() {
        ground.cuts = ground.cuts.filter((cut) => !cuts.includes(cut));
      },
    };
  }

  /** Crashes a task whose daemon runs without a leader, which chance alone would seldom do. */
  crashAlone(): void {
    this.#crash((host) => !this.#ground.away.has(host) && !this.#witness.isInTouch(host, 0));
  }

  /** Makes a task hang that no daemon watches. Without a health check, only its replacement can end that. */
  hang(): void {
    const ground = this.#ground;
    const isReplaced = (run: Run) =>
      ground.runsOfSlot(run.task).findLast(({ end }) => !end) !== run;
    const runs = ground.runs
      .filter(({ end, host, task }) => !end && ground.away.has(host) && !task.jobIteration)
      .filter((run) => hasHealthCheck(run.task.spec) || isReplaced(run));
    if (runs.length === 0) return;
    const run = pick(this.#random, runs);
    run.hungAtMs ??= this.#world.timeline.nowMs;
    this.#witness.target(run.task.serviceId);
    this.#world.count("hang");
    ground.tell(`hang: ${runName(run)}`);
  }

  /** Switches a host off, at once or after an orderly shutdown, and on again. */
  restart(host: SimHost, isOrderly: boolean, offMs: number): void {
    const { timeline } = this.#world;
    const ground = this.#ground;
    const kind = isOrderly ? "restart after a shutdown" : "restart after a power cut";
    this.#witness.hasOnlyControlFaults = false;
    this.#world.count(kind);
    ground.tell(`${kind}: ${host.name}`);
    if (isOrderly) host.shutDown();
    timeline.plan(isOrderly ? shutdownMs : 0, undefined, "power off", () => this.#powerOff(host));
    timeline.plan(shutdownMs + offMs, undefined, "boot", () => this.#boot(host));
  }

  #crash(isVictim: (host: string) => boolean): void {
    const witness = this.#witness;
    const runs = this.#ground.runs.filter(({ end, host }) => !end && isVictim(host));
    if (runs.length === 0) return;
    const run = pick(this.#random, runs);
    const host = witness.hosts.find(({ name }) => name === run.host);
    this.#witness.target(run.task.serviceId);
    this.#world.count("crash");
    host?.tasks.end(run, "crashed");
  }

  #update(change: "update" | "scaling"): void {
    // The checks must see each spec, to know which stops the user has asked for.
    if (this.#world.timeline.nowMs < this.#updatedMs + 1_000) return;
    this.#updatedMs = this.#world.timeline.nowMs;
    const fits = (spec: ServiceSpec | null) =>
      change === "update" ? !spec?.replicatedJob : spec?.task?.placement;
    const {
      id,
      meta,
      spec: before,
    } = pick(
      this.#random,
      this.#witness.services.filter(({ spec }) => fits(spec)),
    );
    const spec = structuredClone(must(before, "a spec"));
    const room = roomFor(spec.task?.placement, this.#ground.names);
    const replicas = Math.min(room, randomInteger(this.#random, 1, 5));
    const image = `ok:${++this.#version}`;
    if (change === "scaling") spec.replicated = { replicas };
    else must(spec.task?.container, "a container").image = image;
    this.#witness.target(id);
    const rest = { version: meta?.version ?? null, registryAuthFrom: "spec", rollback: false };
    this.#ask(
      change,
      `${spec.annotations?.name} to ${change === "update" ? image : replicas}`,
      (control) => control.updateService({ serviceId: id, spec, ...rest }),
    );
  }

  #retire(change: "drain" | "node removal"): void {
    const { name, manager } =
      this.#random.float() < 0.5 ? this.#pickVictim() : (this.#lastVictim ?? this.#pickVictim());
    if (this.#retired.size + 1 === this.#ground.names.length) return;
    // Nobody tells a removed node the managers' new addresses, so it might never learn of its removal.
    if (change === "node removal" && (manager || this.#leases.isDynamic)) return;
    this.#retired.add(name);
    for (const { id } of this.#witness.services) this.#witness.target(id);
    if (change === "drain") this.#ask(change, name, setAvailability(name, "DRAIN"));
    else this.#ask(change, name, (control) => control.removeNode({ ref: name, force: true }));
  }

  #restore(): void {
    const saved = this.#world.volumes?.repository.sets[0]?.[0];
    const run = this.#ground.runs.findLast(({ task }) => task.serviceAnnotations?.name === "db");
    if (saved === undefined || run === undefined) return;
    const node = pick(
      this.#random,
      this.#ground.names.filter((name) => name !== run.host),
    );
    this.#witness.target(run.task.serviceId);
    this.#ask("restore", `on ${node}`, (control) =>
      control.restoreVolume({ ...saved, companions: [], node, alone: false }),
    );
  }

  #ask(change: Change, what: string, request: Request): void {
    const { control, store } = this.#witness.leader ?? {};
    if (control === undefined || store === undefined) return;
    this.#witness.initialHosts.clear();
    this.#ground.tell(`${change}: ${what}`);
    request(control, store).then(
      () => this.#world.count(change),
      (error: unknown) => {
        this.#ground.tell(`the ${change} is refused: ${String(error)}`);
        if (!isClusterError(error) || isClusterError(error, "INTERNAL"))
          this.#world.report(`${change}: ${String(error)}`);
      },
    );
  }
}
