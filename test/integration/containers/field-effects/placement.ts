import assert from "node:assert/strict";
import { joinSwarm, nodesOf } from "../../../support/cluster/test-cluster.ts";
import { until } from "../../../support/until.ts";
import { countIn, type EffectsHost, hostNetwork, sleeper, waitMs } from "./effects-host.ts";

const nowhere = { constraints: ["node.labels.zone==none"] };

export function describePlacement(host: EffectsHost): void {
  describe("of placement", () => {
    async function assertWaiting(service: string, count: number, why: RegExp): Promise<void> {
      const tasks = await host.untilTasks(
        service,
        (all) => all.filter(({ Status }) => why.test(Status.Err ?? "")).length === count,
      );
      assert.equal(countIn(tasks, "pending"), count);
      await host.removeServices(service);
    }

    it("keep the tasks of a stack from nodes that do not fit", async () => {
      const reserving = (reservations: object) => ({ deploy: { resources: { reservations } } });
      const generic_resources = [
        { discrete_resource_spec: { kind: "disk", value: 2 } },
        { named_resource_spec: { kind: "card", value: "left" } },
      ];
      const given = {
        cpu: reserving({ cpus: 9999 }),
        memory: reserving({ memory: "999t" }),
        generic: reserving({ generic_resources }),
        crowded: { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } },
        plugin: { volumes: ["far:/v"] },
        outer: { "x-autoscale": "min=2,max=3,cpu=50", deploy: { placement: nowhere } },
        inner: { deploy: { "x-autoscale": "min=3,max=4,cpu=50", placement: nowhere } },
      };
      const services = Object.entries(given).map(([name, more]) => [name, { ...sleeper, ...more }]);
      await host.deploy("w", {
        services: Object.fromEntries(services),
        networks: hostNetwork,
        volumes: { far: { driver: "nosuch" } },
      });
      // Effect of service: Reservations.{NanoCPUs,MemoryBytes}, MaxReplicas, Constraints, DriverConfig.Name
      // Effect of compose: reservations.{cpus,memory}, max_replicas_per_node, constraints, volumes.NAME.driver
      // Effect of compose: services.NAME.x-autoscale, deploy.x-autoscale
      await assertWaiting("w_cpu", 1, /insufficient CPUs/);
      await assertWaiting("w_memory", 1, /insufficient memory/);
      await assertWaiting("w_crowded", 1, /max replicas per node/);
      await assertWaiting("w_plugin", 1, /missing plugin/);
      await assertWaiting("w_outer", 2, /constraints not satisfied/);
      await assertWaiting("w_inner", 3, /constraints not satisfied/);
      // Effect of service: {NamedResourceSpec,DiscreteResourceSpec}.{Kind,Value}
      // Effect of compose: {named_resource_spec,discrete_resource_spec}.{kind,value}
      await host.assertProbes(await host.containerOf("w_generic"), [
        ["echo $DOCKER_RESOURCE_DISK $DOCKER_RESOURCE_CARD", "2 left"],
      ]);
      await host.removeServices("w_generic");
    });

    it("do so for what only the API can say", async () => {
      const create = (Name: string, Placement: object, Mode = {}) => {
        const TaskTemplate = { ContainerSpec: { Image: sleeper.image }, Placement };
        return host.daemon.api("POST", "/services/create", { Name, TaskTemplate, Mode });
      };
      // Effect of service: Platforms[].{Architecture,OS}, MaxConcurrent
      await create("arch", { Platforms: [{ Architecture: "s390x" }] });
      await create("os", { Platforms: [{ OS: "windows" }] });
      const job = { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 5 } };
      await create("job", { Constraints: nowhere.constraints }, job);
      await assertWaiting("arch", 1, /unsupported platform/);
      await assertWaiting("os", 1, /unsupported platform/);
      await assertWaiting("job", 2, /constraints not satisfied/);
      // Effect of service: TotalCompletions
      await create("batch", {}, { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 2 } });
      await host.untilTasks("batch", (tasks) => countIn(tasks, "complete") === 2);
    });

    it("spread tasks over zones, or put one on each node", async () => {
      for (const spare of host.cluster.spares) await joinSwarm(spare, "worker", host.daemon);
      await until("three labelled nodes", waitMs, async () => {
        const nodes = await nodesOf(host.daemon);
        for (const { ID, Version, Spec } of nodes.filter(({ Spec }) => !Spec.Labels["zone"])) {
          const labelled = { ...Spec, Labels: { zone: Spec.Role } };
          await host.daemon.api("POST", `/nodes/${ID}/update?version=${Version.Index}`, labelled);
        }
        return nodes.every(({ Spec, Status }) => Spec.Labels["zone"] && Status.State === "ready");
      });
      const placement = { preferences: [{ spread: "node.labels.zone" }] };
      const services = {
        zones: { ...sleeper, deploy: { replicas: 6, placement } },
        each: { ...sleeper, deploy: { mode: "global" } },
        once: { ...sleeper, command: "true", deploy: { mode: "global-job" } },
      };
      await host.deploy("z", { services, networks: hostNetwork });
      // Effect of service: SpreadDescriptor, Mode.{Global,GlobalJob}
      // Effect of compose: preferences[].spread, deploy.mode
      await host.cluster.converged("z_zones", 6, { timeoutMs: waitMs });
      assert.equal((await host.cluster.containersOf("z_zones", [host.daemon])).length, 3);
      await host.cluster.converged("z_each", 3, { timeoutMs: waitMs });
      await host.untilTasks("z_once", (tasks) => countIn(tasks, "complete") === 3);
    });
  });
}
