import { rebootLabel } from "../../../src/api/syntax/reboot-label.ts";
import type { RestorePolicy } from "../../../src/model/backups/backup-labels.ts";
import { validityMsOf } from "../../../src/platform/backups/worker/leases/lease-rules.ts";
import { goodNetwork } from "../world/sim-network.ts";
import type { Host } from "./host.ts";
import type { Pause } from "./machine.ts";
import type { Operator } from "./operator.ts";
import type { Oracle } from "./oracle.ts";
import type { Swarm } from "./swarm.ts";
import { repository } from "./world.ts";

/** Faults that take a host away from the leader. */
export const losses = [
  "power cut",
  "cut off",
  "cut off with a minority",
  "only a neighbour in reach",
  "nothing arrives",
  "nothing leaves",
  "daemon dead behind a broken link",
  "suspend",
  "frozen machine",
  "frozen guest",
] as const;

export const otherFaults = [
  "random partition",
  "daemon stopped",
  "daemon crashed",
  "frozen daemon",
  "server crash",
  "node reboot",
  "managers' daemons stopped",
  "all daemons stopped",
  "quorum lost",
  "all hosts restarted",
  "clock step",
  "daemon stopped with a slow clock",
  "bad network",
  "repository down",
  "policy changed",
  "service stopped",
  "managers changed",
] as const;

export type Fault = (typeof losses)[number] | (typeof otherFaults)[number];

/** The steps of a restore, and the faults that are aimed at each of them. */
export const restoreSteps = ["restore begun", "download done", "switched"] as const;
export const aimedFaults = ["target fails", "leader fails", "old host returns"] as const;

type Repair = () => void;

/** Injects faults, and repairs them after their duration or on request. */
export class Faults {
  /** Whether faults are aimed at the steps of restores. */
  isAiming = false;
  readonly #world: Swarm;
  readonly #operator: Operator;
  readonly #oracle: Oracle;
  /** With the host at which each fault was aimed. */
  readonly #repairs = new Map<Repair, Host>();
  #oldHost: Host | undefined;

  constructor(world: Swarm, operator: Operator, oracle: Oracle) {
    this.#world = world;
    this.#operator = operator;
    this.#oracle = oracle;
  }

  /** Without a duration, the fault lasts until `repair`. */
  inject(fault: Fault, host: Host, durationMs?: number): void {
    const world = this.#world;
    const pauseMs = durationMs ?? world.between(70_000, 160_000);
    world.note(fault, host, durationMs ? `for ${durationMs / 1000} s` : "");
    const undo = this.#begin(fault, host, pauseMs);
    if (undo === undefined) return;
    const repair = (): void => {
      if (!this.#repairs.delete(repair)) return;
      world.note("repaired", host, fault);
      undo();
    };
    this.#repairs.set(repair, host);
    if (durationMs !== undefined) world.after(durationMs, repair);
  }

  /** Repairs the faults of one host, or all. */
  repair(only?: Host): void {
    for (const [repair, host] of this.#repairs) if (!only || host === only) repair();
  }

  /** A duration: short, close to the deadlines of a lease, or unlimited. */
  drawDuration(): number | undefined {
    const world = this.#world;
    const afterMs = this.#oracle.policy?.restoreAfterMs ?? 60_000;
    const nearMs = world.between(afterMs - 30_000, afterMs + 30_000);
    const expiryMs = validityMsOf({ restoreAfterMs: afterMs, managers: [] });
    const atExpiryMs = world.between(expiryMs - 6_000, expiryMs);
    return world.pick([
      world.between(300, 20_000),
      nearMs,
      nearMs,
      atExpiryMs,
      undefined,
      undefined,
    ]);
  }

  drawPolicy(): RestorePolicy {
    const world = this.#world;
    return {
      restoreAfterMs: world.pick([60_000, 60_000, 60_000, 75_000, 120_000]),
      maxLossMs: world.pick([45_000, 90_000, 180_000, 3_600_000, 3_600_000, 3_600_000]),
    };
  }

  /** Must be called for every event of the story. `target` is the node that receives the backup. */
  aim(step: string, target: Host | undefined): void {
    const world = this.#world;
    if (step === "restore begun") this.#oldHost = this.#oracle.home;
    const isStep = restoreSteps.some((it) => it === step);
    if (!this.isAiming || !isStep || target === undefined || !world.chance(0.25)) return;
    const fault = world.pick(aimedFaults);
    world.after(world.between(0, world.pick([20, 500, 5_000])), () => {
      if (!this.isAiming) return;
      world.count(`${fault} at: ${step}`);
      if (fault === "old host returns") return this.repair(this.#oldHost);
      const victim = fault === "target fails" ? target : world.leader;
      const kind = world.pick(["power cut", "cut off", "daemon stopped", "frozen daemon"] as const);
      if (victim) this.inject(kind, victim, this.drawDuration());
    });
  }

  #begin(fault: Fault, host: Host, pauseMs: number): Repair | undefined {
    const world = this.#world;
    const { hosts, network } = world;
    const others = hosts.filter((other) => other !== host);
    const managers = hosts.filter(({ raftId }) => raftId !== undefined);
    const shuffled = managers.toSorted(() => world.random.float() - 0.5);
    const majority = shuffled.slice(0, Math.floor(managers.length / 2) + 1);
    switch (fault) {
      case "power cut":
        return this.#stop([host], "cutPower");
      case "daemon stopped":
        return this.#stop([host], "stopDaemon");
      case "daemon crashed":
        return this.#stop([host], "killDaemon");
      case "managers' daemons stopped":
        return this.#stop(world.pick([managers, majority]), "stopDaemon");
      case "all daemons stopped":
        return this.#stop(hosts, "stopDaemon");
      case "quorum lost":
        return this.#stop(majority, "cutPower");
      case "all hosts restarted":
        for (const one of hosts) this.inject("power cut", one, world.between(5_000, 90_000));
        return undefined;
      case "cut off":
        return this.#split([host]);
      case "cut off with a minority":
        return this.#split([host, ...shuffled.slice(majority.length + (host.raftId ? 1 : 0))]);
      case "nothing arrives":
        return this.#cut(others.map((other) => [other, host]));
      case "nothing leaves":
        return this.#cut(others.map((other) => [host, other]));
      case "only a neighbour in reach": {
        const neighbour = world.pick(others);
        return this.#cut(others.flatMap((it) => (it === neighbour ? [] : bothWays(host, it))));
      }
      case "random partition": {
        const share = world.pick([0.1, 0.25, 0.5]);
        const pairs = hosts.flatMap((from) => hosts.map((to) => [from, to] as const));
        return this.#cut(pairs.filter(([from, to]) => from !== to && world.chance(share)));
      }
      case "daemon dead behind a broken link":
        this.inject("daemon crashed", host, this.drawDuration());
        return this.#split([host]);
      case "repository down": {
        const cut = world.chance(0.5) ? hosts : [host];
        return this.#cut(cut.map((one) => [one, { name: repository }]));
      }
      case "bad network":
        network.quality = { loss: 0.1, duplicates: 0, slow: 0.15, slowMs: 6_000 };
        return () => {
          network.quality = goodNetwork;
        };
      case "clock step":
        return this.#stepClocks(world.chance(0.3) ? hosts : [host]);
      case "daemon stopped with a slow clock":
        return this.#stopWithSlowClock(host);
      case "server crash":
        if (host.isRunning) host.servers.clear();
        return undefined;
      case "node reboot":
        return this.#reboot(host);
      case "policy changed":
        this.#operator.deploy(world.chance(0.25) ? undefined : this.drawPolicy());
        return () => this.#operator.deploy(this.#oracle.policy ?? this.drawPolicy());
      case "service stopped":
        this.#operator.setStopped(true);
        return () => this.#operator.setStopped(false);
      case "managers changed":
        return this.#changeManagers(managers);
      default:
        return void host.pauseFor(fault satisfies Pause, pauseMs);
    }
  }

  #stop(hosts: readonly Host[], how: "cutPower" | "stopDaemon" | "killDaemon"): Repair {
    for (const host of hosts) host[how]();
    return () => {
      for (const host of hosts) if (host.isOn || how === "cutPower") host.start();
    };
  }

  #split(side: readonly Host[]): Repair {
    const rest = this.#world.hosts.filter((host) => !side.includes(host));
    return this.#cut(side.flatMap((host) => rest.flatMap((other) => bothWays(host, other))));
  }

  #cut(pairs: readonly (readonly Pick<Host, "name">[])[]): Repair {
    const { network, story } = this.#world;
    const cut = new Set(pairs.map(([from, to]) => `${from?.name}>${to?.name}`));
    story.push(`        ${[...cut].join(" ")}`);
    network.cuts.add(cut);
    return () => void network.cuts.delete(cut);
  }

  #stepClocks(hosts: readonly Host[], givenMs?: number): Repair {
    const world = this.#world;
    const step = (ms: number): void => {
      world.story.push(`        ${hosts.map(({ name }) => name)} by ${ms / 1000} s`);
      this.#oracle.clockStepped(ms);
      for (const host of hosts) host.stepClock(ms);
    };
    const ms = givenMs ?? world.pick([-1, 1]) * world.pick([20_000, 90_000, 600_000, 7_200_000]);
    step(ms);
    return () => step(-ms);
  }

  // The clock is corrected only after the daemon has run for a while.
  #stopWithSlowClock(host: Host): Repair {
    const [start, correct] = [this.#stop([host], "stopDaemon"), this.#stepClocks([host], -600_000)];
    return () => {
      start();
      this.#world.after(100_000, correct);
    };
  }

  #reboot(host: Host): Repair {
    const mark = (labels: Record<string, string>) =>
      this.#operator.updateNode(host, { annotations: { name: "", labels } });
    mark({ [rebootLabel]: "00000000-0000-0000-0000-000000000000 begun" });
    let isOver = false;
    this.#world.after(2_000, () => isOver || host.cutPower());
    return () => {
      isOver = true;
      host.start();
      mark({});
    };
  }

  // Promotes and demotes up to two nodes each, so that the old and the new majority may have no manager in common.
  #changeManagers(managers: readonly Host[]): undefined {
    const world = this.#world;
    if (this.#operator.pending > 0) return;
    const workers = world.hosts.filter((host) => !managers.includes(host) && host.agent?.manager);
    const promoted = workers.slice(0, world.between(0, 2));
    const demotedMax = Math.min(2, managers.length, managers.length + promoted.length - 1);
    const demoted = managers.filter(() => world.chance(0.5)).slice(0, demotedMax);
    for (const host of promoted) this.#operator.promote(host);
    for (const host of demoted) this.#operator.demote(host);
    world.story.push(
      `        +${promoted.map(({ name }) => name)} -${demoted.map(({ name }) => name)}`,
    );
  }
}

function bothWays(a: Host, b: Host): Host[][] {
  return [
    [a, b],
    [b, a],
  ];
}
