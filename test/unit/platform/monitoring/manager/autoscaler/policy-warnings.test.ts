import { must } from "../../../../../../src/base/assert.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { autoscalePolicyOf } from "../../../../../../src/model/autoscale.ts";
import { admitSpec } from "../../../../../../src/platform/monitoring/manager/autoscaler/admit-spec.ts";
import {
  planScale,
  type ScaleContext,
} from "../../../../../../src/platform/monitoring/manager/autoscaler/scale-service.ts";
import {
  aCluster,
  aNode,
  aService,
  aServiceSpec,
  aTask,
} from "../../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const resources = { limits: { memoryBytes: 2 ** 30 } };

table(
  "a target for the memory of tasks with a limit",
  (target: string) =>
    admitSpec(
      stateWith(),
      aServiceSpec({
        annotations: { labels: { "skep.autoscale": `max=3,memory=${target}` } },
        task: { resources },
      }),
    ).warnings,
  {
    "may be half of it": ["50%", []],
    "gets a warning if the tolerance exceeds it": ["99%", having([/memory will never scale/])],
    "may be a size below it": ["512M", []],
  },
);

table(
  "whether a task of a former spec holds up scaling",
  (given: TaskInput) => {
    const service = aService({
      spec: aServiceSpec({
        annotations: { labels: { "skep.autoscale": "max=3,memory=50%" } },
        task: { resources },
      }),
    });
    const view = stateWith({
      node: [aNode()],
      task: [aTask({ specVersion: { index: 0 }, ...given })],
    });
    const context = partOf<ScaleContext>({
      policy: must(autoscalePolicyOf(service.spec), "the policy"),
      history: [],
      samples: { recentSamples: () => [], requestRate: () => ({ perSecond: 0, isComplete: true }) },
      nowMs: 0,
      monotonicMs: 0,
    });
    return planScale(view, service, context).reason.includes("an update is in progress");
  },
  {
    "while it runs": [{}, true],
    "once it shall stop": [{ desiredState: "SHUTDOWN" }, false],
    "once it has failed": [{ status: { state: "FAILED" } }, false],
  },
);

table(
  "a policy with a query",
  (labels: Record<string, string>) =>
    admitSpec(
      stateWith({ cluster: [aCluster({ spec: { annotations: { labels } } })] }),
      aServiceSpec({
        annotations: { labels: { "skep.autoscale": "max=3,query-target=5,query=up" } },
      }),
    ).warnings,
  {
    "gets a warning without a server": [{}, having([/prometheus/i])],
    "gets none with one": [{ "skep.autoscale.prometheus": "http://metrics.test" }, []],
  },
);
