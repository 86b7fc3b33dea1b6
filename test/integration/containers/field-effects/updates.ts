import assert from "node:assert/strict";
import { serviceOf, tasksOf } from "../../../support/cluster/test-cluster.ts";
import { until } from "../../../support/until.ts";
import { countIn, type EffectsHost, hostNetwork, sleeper, waitMs } from "./effects-host.ts";
import { outlastDefault } from "./shared-probes.ts";

const neverHealthy = { healthcheck: { test: "false", start_period: "1h", start_interval: "1h" } };
const failing = { command: "false" };
const changed = { hostname: "other" };

/** Each service is replaced by its variant, with settings that differ from the defaults in one or two keys. */
const cases = {
  ahead: [3, { parallelism: 2, order: "start-first" }, neverHealthy],
  delayed: [2, { delay: "1h", monitor: "1ms" }, changed],
  watched: [1, { monitor: "1h" }, changed],
  tolerant: [1, { max_failure_ratio: 1, monitor: "1s" }, failing],
  going: [1, { failure_action: "continue", monitor: "1s" }, failing],
} as const;

const names = Object.keys(cases);
const once = { condition: "none" };

export function describeUpdates(host: EffectsHost): void {
  describe("of updates and restarts", () => {
    const stateOf = async (name: string) =>
      (await serviceOf(host.daemon, name)).UpdateStatus?.State;
    const untilState = (name: string, want: string) =>
      until(`${name} ${want}`, waitMs, async () => (await stateOf(name)) === want);

    function stack(key: "update_config" | "rollback_config", isVariant: boolean): object {
      const services = Object.entries(cases).map(([name, [replicas, config, variant]]) => {
        const quick = { parallelism: 0, monitor: "1ms" };
        const deploy = { replicas, restart_policy: once, update_config: quick, [key]: config };
        return [name, { ...sleeper, ...(isVariant ? variant : {}), deploy }];
      });
      return { services: Object.fromEntries(services), networks: hostNetwork };
    }

    async function allRunning(prefix: string): Promise<void> {
      for (const [name, [replicas]] of Object.entries(cases)) {
        await host.cluster.converged(`${prefix}_${name}`, replicas, { timeoutMs: waitMs });
      }
    }

    async function assertReplaced(prefix: string, during: string, end: string): Promise<void> {
      const variantsOf = async (name: string) =>
        (await tasksOf(host.daemon, `${prefix}_${name}`)).filter(
          ({ Spec, Status }) => Spec.ContainerSpec?.Hostname && Status.State === "running",
        );
      await untilState(`${prefix}_tolerant`, end);
      await untilState(`${prefix}_going`, end);
      await host.untilTasks(`${prefix}_ahead`, (all) => countIn(all, "starting") === 2);
      for (const name of ["delayed", "watched"]) {
        const task = await until(name, waitMs, async () => (await variantsOf(name))[0]);
        await outlastDefault(task.Status.Timestamp ?? "");
      }
      const ahead = await tasksOf(host.daemon, `${prefix}_ahead`);
      assert.deepEqual([countIn(ahead, "starting"), countIn(ahead, "running")], [2, 3]);
      assert.equal((await variantsOf("delayed")).length, 1);
      assert.equal(await stateOf(`${prefix}_watched`), during);
      await host.removeServices(...names.map((name) => `${prefix}_${name}`));
    }

    it("steer an update", async () => {
      // Effect of service: UpdateConfig.{Parallelism,Delay,FailureAction,Monitor,MaxFailureRatio,Order}, Replicas
      // Effect of compose: update_config.{parallelism,delay,failure_action,monitor,max_failure_ratio,order}, replicas
      await host.deploy("u", stack("update_config", false));
      await allRunning("u");
      await host.deploy("u", stack("update_config", true));
      await assertReplaced("u", "updating", "completed");
    });

    it("steer a rollback", async () => {
      // Effect of service: RollbackConfig.{Parallelism,Delay,FailureAction,Monitor,MaxFailureRatio,Order}
      // Effect of compose: rollback_config.{parallelism,delay,failure_action,monitor,max_failure_ratio,order}
      await host.deploy("r", stack("rollback_config", true));
      await host.deploy("r", stack("rollback_config", false));
      await allRunning("r");
      for (const name of names) {
        await until(`the rollback of ${name}`, waitMs, async () => {
          const { Version, Spec } = await serviceOf(host.daemon, `r_${name}`);
          const path = `/services/r_${name}/update?rollback=previous&version=${Version.Index}`;
          return (await host.daemon.api("POST", path, Spec)).status === 200;
        });
      }
      await assertReplaced("r", "rollback_started", "rollback_completed");
    });

    it("steer restarts", async () => {
      // Effect of service: RestartPolicy.{Condition,Delay,MaxAttempts,Window}
      // Effect of compose: restart_policy.{condition,delay,max_attempts,window}, services.NAME.restart
      const policies = {
        never: once,
        twice: { max_attempts: 2, delay: "1ms" },
        forgetful: { max_attempts: 1, delay: "1s", window: "1ms" },
        late: { delay: "1h" },
      };
      const services = Object.entries(policies).map(([name, restart_policy]) => [
        name,
        { ...sleeper, command: "sh -c 'usleep 200000; exit 1'", deploy: { restart_policy } },
      ]);
      const done = { ...sleeper, command: "true", restart: "on-failure" };
      const compose = {
        services: { ...Object.fromEntries(services), done },
        networks: hostNetwork,
      };
      await host.deploy("s", compose);
      await host.untilTasks("s_forgetful", (tasks) => countIn(tasks, "failed") >= 3);
      await host.removeServices("s_forgetful");
      await host.untilTasks("s_twice", (tasks) => countIn(tasks, "failed") === 3);
      const [first] = await host.untilTasks("s_late", (tasks) => countIn(tasks, "ready") === 1);
      await outlastDefault(first?.Status.Timestamp ?? "");
      const others = ["s_never", "s_twice", "s_late", "s_done"];
      const states = others.map(async (name) =>
        (await tasksOf(host.daemon, name))
          .map(({ Status }) => Status.State)
          .sort((a, b) => String(a).localeCompare(String(b))),
      );
      assert.deepEqual(await Promise.all(states), [
        ["failed"],
        ["failed", "failed", "failed"],
        ["failed", "ready"],
        ["complete"],
      ]);
      await host.removeServices(...others);
    });
  });
}
