import assert from "node:assert/strict";
import { getJson, skep } from "../../../support/cluster/test-cluster.ts";
import { until } from "../../../support/until.ts";
import { countIn, type EffectsHost, hostNetwork, sleeper, waitMs } from "./effects-host.ts";

export function describeRedeploys(host: EffectsHost): void {
  describe("of a stack that is deployed again", () => {
    const stack = (data: object, replicas = 1) => ({
      services: { db: { ...sleeper, volumes: ["data:/v"], deploy: { replicas } } },
      networks: hostNetwork,
      volumes: { data },
    });
    const onFolder = (name: string) => ({
      driver_opts: { type: "none", o: "bind", device: host.folder(name, { [name]: "" }) },
    });
    const untilItSees = (service: string, name: string) =>
      until(`a task with the folder ${name}`, waitMs, async () => {
        const id = await host.containerOf(service);
        return (await host.client.sh(id, "ls /v").catch(() => "")) === name;
      });
    const untilReported = (name: string, isSo: (text: string) => boolean) =>
      until(`the report of ${name}`, waitMs, async () =>
        isSo(JSON.stringify((await host.daemon.api("GET", `/swarm/volumes/${name}`)).body)),
      );

    it("move its task to a volume's new device, and leave it there if that cannot be mounted", async () => {
      await host.deploy("d", stack(onFolder("one")));
      await untilItSees("d_db", "one");
      await host.deploy("d", stack(onFolder("two")));
      await untilItSees("d_db", "two");
      await host.deploy(
        "d",
        stack({ driver_opts: { type: "none", o: "bind", device: "/nosuch" } }),
      );
      await host.untilTasks("d_db", (tasks) => countIn(tasks, "rejected") > 0);
      await untilItSees("d_db", "two");
      await host.deploy("d", stack(onFolder("two")));
      const { stderr } = await host.daemon.skep(...host.stackArgs("d", stack({})));
      assert.match(stderr, /its data is on \S+two, and would be left behind: give the new volume/);
    });

    it("show in a dry run that a forced update is no change", async () => {
      // Effect of service: ForceUpdate
      const before = await host.containerOf("d_db");
      await skep(host.daemon, "service", "update", "-d", "--force", "d_db");
      await until("another task", waitMs, async () => (await host.containerOf("d_db")) !== before);
      await host.cluster.converged("d_db", 1);
      const dryRun = async (replicas: number) => {
        const args = host.stackArgs("d", stack(onFolder("two"), replicas));
        return (await host.daemon.skep(...args, "--dry-run")).stdout;
      };
      assert.match(await dryRun(1), /^no changes\n.*: 1 unchanged\n/s);
      assert.match(await dryRun(2), /: 1 new task, 1 unchanged\n/);
      await host.removeServices("d_db");
    });

    it("give a plain volume a device only while it is empty and unused", async () => {
      await host.deploy("e", stack({}));
      await host.client.sh(await host.containerOf("e_db"), "echo row > /v/table");
      await untilReported("e_data", (text) => /"Size":[1-9]/.test(text));
      const { stderr } = await host.daemon.skep(...host.stackArgs("e", stack(onFolder("one"))));
      assert.match(stderr, /on node h1 it has data that would be left behind/);
      await host.client.sh(await host.containerOf("e_db"), "rm /v/table");
      await host.deploy("e", stack({}, 0));
      const args = host.stackArgs("e", stack(onFolder("one")));
      await until(
        "the deploy",
        waitMs,
        async () => (await host.daemon.skep(...args)).exitCode === 0,
      );
      await untilItSees("e_db", "one");
      const { Options } = await getJson<{ Options: object }>(host.daemon, "/volumes/e_data");
      assert.deepEqual(Options, onFolder("one").driver_opts);
      await host.removeServices("e_db");
    });
  });
}
