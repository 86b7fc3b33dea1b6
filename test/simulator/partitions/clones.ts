import { randomInteger } from "../../../src/base/random.ts";
import { type CopyScene, noticeMs, type Role } from "./copy-scene.ts";
import { cloneSuffix } from "./ground.ts";
import type { SimHost } from "./host.ts";

/** Starts a clone of a machine, and lets the user deploy. In the end only one of the two is left. */
export async function playClone(scene: CopyScene, host: SimHost, role: Role): Promise<void> {
  const { witness, machines, check, chance, wait, deploy } = scene;
  const { world, ground } = witness;
  // Two running copies of one voter are beyond Raft (decision 0074).
  const mayRun = role !== "one of the managers";
  const startsAlone = mayRun && chance(0.3);
  const event = `clone of ${role}${startsAlone ? " that is off" : ""}`;
  world.count(event);
  ground.tell(`${event}: ${host.name}`);
  const clone = host.copy(host.name + cloneSuffix);
  machines.giveNewAddress(clone);
  ground.away.set(clone.name, "off");
  machines.clone = clone;
  check.twins = [host, clone];
  await wait(1_000);
  await deploy(0, 2);
  if (startsAlone) machines.powerOff(host);
  await machines.boot(clone);
  await world.pass(noticeMs);
  if (!startsAlone && !check.refused.has(clone)) throw new Error(`${clone.name} is not refused`);
  await deploy(0, 2);
  if (startsAlone) await machines.boot(host);
  await wait(noticeMs);
  if (chance(0.7)) await restartBoth(scene, host, clone);
  if (mayRun && chance(startsAlone ? 0.5 : 0.25)) await goOnWith(scene, clone, host);
  else await goOnWith(scene, host, clone);
}

async function restartBoth(scene: CopyScene, original: SimHost, clone: SimHost): Promise<void> {
  const { witness, machines, random, chance, wait, deploy } = scene;
  const order = chance(0.6) ? [clone, original] : [original, clone];
  witness.world.count(`${order[0] === clone ? "clone" : "original"} restarts first`);
  const worker = chance(0.3) ? machines.otherWorker(random, original) : undefined;
  if (worker) order.splice(randomInteger(random, 0, 2), 0, worker);
  for (const one of order) machines.powerOff(one);
  for (const one of order) {
    await wait(noticeMs);
    await machines.boot(one);
  }
  await wait(noticeMs);
  await deploy(0, 1);
}

/** The user shuts the other machine down for good, and claims this one if it was refused. */
async function goOnWith(scene: CopyScene, kept: SimHost, other: SimHost): Promise<void> {
  const { witness, machines, check, wait } = scene;
  const { ground, world } = witness;
  const isClone = kept === machines.clone;
  const isRefused = check.refused.has(kept);
  ground.tell(`go on with ${kept.name}`);
  machines.powerOff(other);
  machines.clone = undefined;
  check.twins = [];
  if (!isClone && !isRefused) return;
  machines.powerOff(kept);
  // The checks go by the names of the nodes.
  const next = kept.copy(kept.memberFile.nodeId);
  ground.assign(next.name, ground.ipOf(kept.name));
  if (isRefused) {
    world.count("refused machine claimed");
    next.memberFile = { ...next.memberFile, copyOf: undefined };
  }
  await wait(5_000);
  await machines.boot(machines.install(next));
}
