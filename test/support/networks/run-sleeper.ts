import assert from "node:assert/strict";
import { scriptImage } from "../cluster/script-service.ts";
import { getJson } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";

/** Starts an idle standalone container of `scriptImage`, and resolves with its process id. */
export async function runSleeper(
  daemon: TestDaemon,
  name: string,
  network: string,
  nameServers: readonly string[] = [],
): Promise<number> {
  await daemon.api("POST", `/containers/create?name=${name}`, {
    Image: scriptImage.tag,
    Cmd: ["sleep", "900"],
    HostConfig: { NetworkMode: network, Dns: nameServers },
  });
  const { status, body } = await daemon.api("POST", `/containers/${name}/start`);
  assert.equal(status, 204, JSON.stringify(body));
  return (await getJson<{ State: { Pid: number } }>(daemon, `/containers/${name}/json`)).State.Pid;
}
