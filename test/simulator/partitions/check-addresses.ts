import { defaultSwarmPort } from "../../../src/model/defaults.ts";
import { noLeaderProblem } from "../../../src/platform/problems/manager/detection/node-problems.ts";
import { problemsOf } from "./check-problems.ts";
import type { SimHost } from "./host.ts";
import { Links } from "./links.ts";
import type { Witness } from "./witness.ts";

/** The longest pause between two rounds of discovery, an election, and a new session. */
const findMs = 45_000;
/** How long the user watches nodes that cannot find each other. A missing node counts as down by then. */
const patienceMs = 40_000;
/** The time until a dead host is known not to answer, or until a new address is in all assignments. */
const noticeMs = 15_000;

/** Checks that nodes find each other at new addresses, and acts as the user where they cannot. */
export class AddressCheck {
  readonly #witness: Witness;
  readonly #links: Links;
  #splitSinceMs: number | undefined;

  constructor(witness: Witness) {
    this.#witness = witness;
    this.#links = new Links(witness.ground);
  }

  check(): void {
    const witness = this.#witness;
    const { ground, hosts, world } = witness;
    for (const { name } of hosts) this.#checkRecordsOf(name);
    const groups = this.#links.groups(hosts.filter(({ name }) => !ground.away.has(name)));
    const isCut = ground.cuts.some(({ traffic }) => traffic === "control");
    const quorum = groups.find((group) => 2 * managersIn(group) > managersIn(hosts));
    if (quorum && !isCut) this.#checkFound(quorum);
    const lost = hosts.filter(({ daemon }) => !daemon?.hasSession);
    const isSplit = groups.length > 1 && lost.length > 0 && ground.away.size === 0 && !isCut;
    this.#splitSinceMs = isSplit ? (this.#splitSinceMs ?? world.timeline.nowMs) : undefined;
    if (world.timeline.nowMs - (this.#splitSinceMs ?? Infinity) < patienceMs) return;
    this.#splitSinceMs = undefined;
    if (witness.leader === undefined) this.#followNoLeaderAdvice();
    else for (const host of lost) if (!quorum?.includes(host)) this.#followNodeDownAdvice(host);
  }

  #checkFound(group: readonly SimHost[]): void {
    const witness = this.#witness;
    const names = group.map(({ name }) => name).sort();
    if (witness.leader === undefined)
      witness.tolerate(findMs, `${names} are linked, but have no leader`);
    for (const { name, daemon } of group) {
      if (!daemon?.hasSession || !witness.isInTouch(name, 0))
        witness.tolerate(findMs, `${name} has no session, though ${names} are linked`);
    }
  }

  #checkRecordsOf(name: string): void {
    const witness = this.#witness;
    const { ground } = witness;
    const { status } = witness.view.get("node", name) ?? {};
    const holder = ground.holders.get(status?.addr ?? "") ?? name;
    const isReused = witness.isInTouch(holder, 0);
    if (!ground.isOn(name) && witness.leader && (isReused || !ground.isOn(holder))) {
      if (isReused && status?.state === "DOWN") witness.world.count("down node's address in use");
      if (status?.hostAnswers)
        witness.tolerate(
          noticeMs,
          `${name} is off, but counts as answering; ${holder} has its address`,
        );
    }
    for (const other of witness.isInTouch(name) ? ground.names : []) {
      if (witness.isInTouch(other) && !ground.hasRoute(other, name))
        witness.tolerate(noticeMs, `${other} sends data to an old address of ${name}`);
    }
  }

  #followNoLeaderAdvice(): void {
    const { hosts, world } = this.#witness;
    const managers = hosts.filter(({ manager }) => manager);
    const texts = managers.map(({ name, manager, memberFile }) => {
      const self = { nodeId: name, address: memberFile.advertiseAddress };
      return manager?.store ? noLeaderProblem(manager.store.view(), self).text : "";
    });
    const at = texts.findIndex((text) => adviceIn(text));
    const others = managers.filter((_, index) => index !== at);
    this.#reconnect(others, texts[Math.max(0, at)] ?? "");
    world.count("reconnect without a leader");
  }

  #followNodeDownAdvice(host: SimHost): void {
    const witness = this.#witness;
    const problem = problemsOf(witness).find(
      ({ kind, objectId }) => kind === "node-down" && objectId === host.name,
    );
    // The leader may be too new to have noticed. Another check limits the time for naming a lost node.
    if (problem === undefined) return;
    this.#reconnect([host], problem.text);
    witness.world.count("reconnect of a down node");
  }

  #reconnect(hosts: readonly SimHost[], text: string): void {
    const { ground } = this.#witness;
    const ip = adviceIn(text);
    if (ip === undefined) throw new Error(`the problem names no changed address: ${text}`);
    ground.tell(`reconnect to ${ip}: ${hosts.map(({ name }) => name)}`);
    for (const { daemon } of hosts)
      void daemon?.member.discovery.contact([`${ip}:${defaultSwarmPort}`]);
  }
}

/** Describes a record that lacks the current address of a node; undefined if there is none. */
export function whyOutdated({ ground, hosts, view }: Witness): string | undefined {
  for (const { name, manager, memberFile } of hosts) {
    const node = view.get("node", name);
    if (node === undefined) continue;
    const ips = [node.status?.addr, node.description?.dataPathAddress];
    if (ips.some((ip) => ip !== ground.ipOf(name))) return `${name} is recorded at ${ips}`;
    const records = [
      ...(memberFile.knownManagers ?? []),
      ...(manager?.raft?.status().recordedMembers ?? []),
      ...(manager ? [{ nodeId: name, address: node.managerStatus?.addr }] : []),
    ];
    const stale = records.find(({ nodeId, address }) => address !== ground.addressOf(nodeId));
    if (stale) return `${name} has stored ${stale.address} for ${stale.nodeId}`;
  }
  return undefined;
}

function managersIn(hosts: readonly SimHost[]): number {
  return hosts.filter(({ manager }) => manager).length;
}

function adviceIn(text: string): string | undefined {
  return /has changed from \S+ to (\S+)\. .* run "skep swarm reconnect \1"/.exec(text)?.[1];
}
