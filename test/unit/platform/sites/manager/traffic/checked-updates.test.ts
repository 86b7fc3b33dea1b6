import assert from "node:assert/strict";
import { matchesTask } from "../../../../../../src/manager/control/filters.ts";
import { nextUpdateStatus } from "../../../../../../src/manager/control/pause-update.ts";
import { canaryWarnings, checkCanary } from "../../../../../../src/model/canary.ts";
import { taskFilters } from "../../../../../../src/rest/translate/cluster/list-filters.ts";
import type { StoreView } from "../../../../../../src/store/store-view.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  imageOf,
  RoutedCluster,
  type RoutedService,
} from "../../../../../support/routes/routed-cluster.ts";

const pause = { failureAction: "PAUSE_UPDATE" } as const;
const volume = [{ type: "VOLUME", source: "data", target: "/data" }] as const;

function deployed(image: string, given: RoutedService, perSecond = 50): RoutedCluster {
  const cluster = new RoutedCluster(given);
  cluster.perSecond = () => perSecond;
  cluster.run(10);
  cluster.deploy(image);
  return cluster;
}

function resume(cluster: RoutedCluster): void {
  const updateStatus = nextUpdateStatus(cluster.service, false, cluster.nowMs);
  cluster.update("service", { ...cluster.service, updateStatus });
}

describe("an update that is judged by traffic", () => {
  for (const replicas of [1, 3, 20]) {
    for (const update of [{}, { order: "START_FIRST" }, { parallelism: 0 }] as const) {
      it(`rolls back ${replicas} bad replicas with ${JSON.stringify(update)}`, () => {
        const cluster = deployed("bad", { replicas, update });
        assert.ok(cluster.run(60, () => cluster.state === "ROLLBACK_STARTED") <= 15);
        cluster.finish();
        assert.match(
          cluster.service.updateStatus?.message ?? "",
          /^rollback completed after task t\d+ answered 5xx for 100% of \d+ requests, old tasks for 0%; --update-failure-action continue overrides this verdict$/,
        );
        assert.deepEqual(cluster.inRotation, Array(replicas).fill("v1"));
      });
    }
  }

  it("stops at the first bad task, takes it out of rotation, and replaces it first", () => {
    const cluster = deployed("bad", { replicas: 3, update: pause });
    cluster.finish();
    assert.match(cluster.service.updateStatus?.message ?? "", /^update paused because task t0004/);
    assert.deepEqual([cluster.serving.length, cluster.inRotation], [3, ["v1", "v1"]]);
    cluster.deploy("v2");
    cluster.run(3, () => cluster.serving.some((task) => imageOf(task) === "v2"));
    assert.deepEqual(
      cluster.serving.map(imageOf).sort((a, b) => a.localeCompare(b)),
      ["v1", "v1", "v2"],
    );
  });

  it("counts only further tasks once it is resumed", () => {
    const cluster = deployed("bad", { replicas: 2, update: pause });
    const states = [1, 2, 3].map((round) => {
      cluster.run(1);
      if (round > 1) resume(cluster);
      cluster.finish();
      return cluster.state;
    });
    assert.deepEqual(states, ["UPDATE_PAUSED", "UPDATE_PAUSED", "UPDATE_COMPLETED"]);
  });

  it("tolerates failures as configured", () => {
    for (const update of [
      { failureAction: "CONTINUE_UPDATE" },
      { maxFailureRatio: 0.4 },
    ] as const) {
      const cluster = deployed("v2", { replicas: 3, update });
      cluster.errorShare = ({ id }) => Number(id === "t0004");
      cluster.finish();
      assert.equal(cluster.state, "UPDATE_COMPLETED");
      // An update that would go on in any case does not wait for the verdict.
      assert.equal(
        Boolean(cluster.get("task", "t0004")?.trafficFailure),
        "maxFailureRatio" in update,
      );
    }
  });

  it("takes no longer without traffic than without a route, and little longer with it", () => {
    const unrouted = deployed("v2", { replicas: 3 }, 0);
    const { service } = unrouted;
    const spec = aServiceSpec({ ...service.spec, annotations: { name: "web" } });
    unrouted.update("service", { ...service, spec });
    const seconds = unrouted.finish();
    assert.equal(deployed("v2", { replicas: 3 }, 0).finish(), seconds);
    assert.ok(deployed("v2", { replicas: 3 }).finish() <= seconds + 2);
  });

  it("does not end before the first answers, however short its monitor time", () => {
    const cluster = deployed("bad", { replicas: 1, update: { monitor: { seconds: 0 } } }, 2);
    cluster.finish();
    assert.equal(cluster.state, "ROLLBACK_COMPLETED");
  });

  it("completes if the traffic is too little to prove its errors", () => {
    const cluster = deployed("bad", { replicas: 1 }, 0.2);
    assert.ok(cluster.finish() < 40);
    assert.equal(cluster.state, "UPDATE_COMPLETED");
  });

  it("never judges the rollback", () => {
    const cluster = deployed("bad", { replicas: 3 });
    cluster.run(30, () => cluster.state === "ROLLBACK_STARTED");
    cluster.errorShare = () => 1;
    cluster.finish();
    assert.equal(cluster.state, "ROLLBACK_COMPLETED");
  });

  it("is rolled back to the stable spec although it was scaled meanwhile", () => {
    const cluster = deployed("bad", { replicas: 3 });
    cluster.run(3);
    cluster.deploy("bad", { replicas: 4 });
    cluster.finish();
    assert.deepEqual([cluster.state, ...new Set(cluster.inRotation)], ["ROLLBACK_COMPLETED", "v1"]);
  });

  it("pauses if the previous spec has the same tasks", () => {
    const cluster = new RoutedCluster({ replicas: 3 });
    cluster.errorShare = ({ spec }) => spec?.forceUpdate ?? 0;
    cluster.run(10);
    const { spec } = cluster.service;
    cluster.updateSpec({ ...spec, task: { ...spec?.task, forceUpdate: 1 } });
    cluster.finish();
    assert.equal(cluster.state, "UPDATE_PAUSED");
  });

  for (const second of [1, 2, 4]) {
    it(`goes on under a leader that is elected after ${second} s, when no old task is left`, () => {
      const cluster = deployed("bad", { replicas: 1 });
      cluster.run(second);
      cluster.changeLeader();
      cluster.perSecond = () => 0;
      cluster.run(6);
      cluster.perSecond = () => 50;
      cluster.finish();
      assert.equal(cluster.state, "ROLLBACK_COMPLETED");
    });
  }
});

describe("a canary", () => {
  for (const replicas of [1, 3, 40]) {
    it(`fails only its share of the requests of ${replicas} replicas, and costs no old task`, () => {
      const cluster = deployed("bad", {
        replicas,
        canary: "10%",
        update: { maxFailureRatio: 0.9 },
      });
      const old = cluster.serving;
      Object.assign(cluster.seen, { requests: 0, errors: 0 });
      assert.ok(cluster.run(60, () => cluster.state === "ROLLBACK_STARTED") < 20);
      assert.ok(cluster.seen.errors < 0.11 * cluster.seen.requests, JSON.stringify(cluster.seen));
      cluster.finish();
      assert.deepEqual(cluster.serving, old);
    });
  }

  it("lets the others follow once it has answered enough requests for the monitor time", () => {
    for (const [seconds, monitor] of [
      [18, 5],
      [59, 60],
    ] as const) {
      const update = { parallelism: 0, monitor: { seconds: monitor } };
      const cluster = deployed("v2", { replicas: 3, canary: "10%", update });
      cluster.run(seconds);
      assert.deepEqual(cluster.inRotation, ["v1", "v1", "v1", "v2"]);
      cluster.run(10);
      assert.deepEqual(cluster.inRotation, ["v2", "v2", "v2"]);
    }
  });

  it("waits without traffic until the user resumes", () => {
    const cluster = deployed("v2", { replicas: 2, canary: "10%" }, 0);
    cluster.run(300);
    assert.match(cluster.service.updateStatus?.message ?? "", /10% .*skep service resume web/);
    assert.equal(cluster.service.updateStatus?.traffic?.watchedTaskId, "t0003");
    resume(cluster);
    cluster.finish();
    assert.deepEqual([cluster.state, cluster.inRotation], ["UPDATE_COMPLETED", ["v2", "v2"]]);
  });

  it("gets no more requests once it has paused the update", () => {
    const cluster = deployed("bad", { replicas: 1, canary: "10%", update: pause });
    cluster.finish();
    cluster.run(60);
    assert.deepEqual([cluster.state, cluster.inRotation], ["UPDATE_PAUSED", ["v1"]]);
  });

  it("is replaced, and fails again, if the service is changed during that pause", () => {
    const cluster = deployed("bad", { replicas: 2, canary: "10%", update: pause });
    cluster.finish();
    cluster.run(1);
    const firstCanary = cluster.service.updateStatus?.reason?.taskId;
    cluster.deploy("bad", { canary: "20%" });
    cluster.finish();
    const { kind, taskId } = cluster.service.updateStatus?.reason ?? {};
    assert.deepEqual([kind, taskId === firstCanary], ["bad-answers", false]);
    assert.deepEqual([cluster.state, cluster.inRotation], ["UPDATE_PAUSED", ["v1", "v1"]]);
  });

  it("is compared with the task that serves, not with an earlier canary", () => {
    const cluster = deployed("v2", { replicas: 1, canary: "10%" });
    cluster.run(3);
    cluster.deploy("bad", { update: pause });
    cluster.finish();
    assert.deepEqual([cluster.state, cluster.inRotation], ["UPDATE_PAUSED", ["v1"]]);
  });

  it("is missing from the tasks that Docker's CLI waits for", () => {
    const cluster = deployed("v2", { replicas: 1, canary: "10%" });
    cluster.run(3);
    const view = { get: cluster.get.bind(cluster) } as StoreView;
    const counts = ["_up-to-date", "up-to-date"].map((name) => {
      const filters = taskFilters(new Map([[name, ["true"]]]), [], []);
      return cluster.tasks.filter((task) => matchesTask(filters, task, view)).length;
    });
    assert.deepEqual(counts, [0, 1]);
  });

  it("fails the update if it crashes", () => {
    const cluster = deployed("fails", {
      replicas: 3,
      canary: "10%",
      update: { maxFailureRatio: 0.5 },
    });
    cluster.behaviours.set("fails", "fails");
    cluster.finish();
    assert.deepEqual([cluster.state, cluster.inRotation.length], ["ROLLBACK_COMPLETED", 3]);
  });

  it("never writes a volume together with the task of its slot, unless the order is start-first", () => {
    for (const replicas of [1, 3]) {
      const cluster = deployed("v2", { replicas, canary: "10%", mounts: [...volume] });
      cluster.check = () => assert.ok(cluster.serving.length <= replicas);
      cluster.finish();
      assert.equal(cluster.state, "UPDATE_COMPLETED");
      assert.equal(canaryWarnings(cluster.service.spec).length, Number(replicas === 1));
    }
  });

  it("needs a route, and a share up to a half", () => {
    const specOf = (share: string) =>
      aServiceSpec({ annotations: { name: "web", labels: { "skep.update-canary": share } } });
    assert.match(canaryWarnings(specOf("10%")).join(), /no canary, because it has no route/);
    for (const share of ["", "10", "0%", "51%", "0.1", "10%\n"]) {
      assert.throws(() => checkCanary(specOf(share)), /from 1% to 50%/);
    }
  });
});
