import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { until } from "../support/until.ts";
import { dockerCli, type Hosts } from "./hosts.ts";

/** These machines have cgroup v2, where a health check's cgroup is below one with resource controllers. */
export function checkHealthChecks(hosts: () => Hosts): void {
  it("ends the children of a health check that times out, and runs the next check", async () => {
    const { debian12, debian13 } = hosts();
    await Promise.all([debian12, debian13].map(runHangingCheck));
  });
}

async function runHangingCheck(machine: Machine): Promise<void> {
  const check = "[ ! -e /hung ] || exit 0; sleep 9001 & touch /hung; sleep 9002";
  const flags = `--memory 64m --health-interval 2s --health-timeout 15s --health-cmd '${check}'`;
  await machine.run(`${dockerCli} run -d --name checked ${flags} nginx:1.27`);
  const health = `${dockerCli} inspect -f '{{json .State.Health}}' checked`;
  const isHealthy = async () => (await machine.run(health)).includes('"Status":"healthy"');
  await until("the timeout, and a check that passes", 120_000, isHealthy, 3_000);
  assert.doesNotMatch(await machine.run(`${dockerCli} top checked`), /sleep/);
  await machine.run(`${dockerCli} rm -f checked`);
}
