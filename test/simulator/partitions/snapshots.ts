import { randomInteger } from "../../../src/base/random.ts";
import { type CopyScene, noticeMs, type Role } from "./copy-scene.ts";
import type { SimHost } from "./host.ts";

/** Takes a snapshot of a machine, lets the user deploy, and returns the machine to the snapshot. */
export async function playSnapshot(scene: CopyScene, host: SimHost, role: Role): Promise<void> {
  const { witness, machines, random, chance, wait, deploy } = scene;
  const { world, ground } = witness;
  const { timeline } = world;
  const hasMemory = chance(0.5);
  const event = `snapshot of ${role} ${hasMemory ? "with" : "without"} memory`;
  const offAtMs = timeline.nowMs + randomInteger(random, 15_000, 40_000);
  const backAtMs = offAtMs + randomInteger(random, 1_000, noticeMs);
  world.count(event);
  ground.tell(`${event}: ${host.name}`);
  // A process cannot be copied. So the machine itself waits as its snapshot, and a copy whose daemon restarts goes on.
  const copy = host.copy(host.name, hasMemory);
  const [snapshot, newer] = hasMemory ? [host, copy] : [copy, host];
  if (hasMemory) {
    host.suspend(backAtMs - timeline.nowMs);
    machines.install(newer).start();
    timeline.plan(backAtMs - 1 - timeline.nowMs, undefined, "resume", () =>
      machines.install(snapshot).resume(),
    );
  }
  await wait(3_000);
  const absent = chance(0.4) ? machines.otherWorker(random, host) : undefined;
  const missesDeploys = chance(0.5);
  if (absent && missesDeploys) machines.powerOff(absent);
  await deploy(1, 3);
  await world.pass(offAtMs - timeline.nowMs);
  if (absent && !missesDeploys) machines.powerOff(absent);
  machines.powerOff(newer);
  await world.pass(backAtMs - timeline.nowMs);
  ground.tell(`back at the snapshot: ${host.name}`);
  if (!hasMemory) {
    if (!absent && chance(0.3)) machines.giveNewAddress(host);
    await machines.boot(machines.install(snapshot));
  }
  await wait(2 * noticeMs);
  // The older history may grow past the index of the newer.
  await deploy(0, 3);
  if (role === "the only manager" && chance(0.25)) {
    world.count("newer manager started again");
    machines.powerOff(snapshot);
    await wait(5_000);
    await machines.boot(machines.install(newer));
  }
  if (absent === undefined) return;
  // It may return before or after the user has accepted the older state.
  timeline.plan(random.float() * 2 * noticeMs, undefined, "boot", () => void machines.boot(absent));
}
