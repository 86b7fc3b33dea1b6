import assert from "node:assert/strict";
import { optionLabels } from "../../../src/api/syntax/compose-labels.ts";
import { must } from "../../../src/base/assert.ts";
import type { ContainerSpec } from "../../../src/runtime/container-spec.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { withOptions } from "../../../src/worker/executor/plan-options.ts";

describe("the options of a task that need its node's consent", () => {
  const labels = {
    [optionLabels.device_cgroup_rules]: "c 188:* rw",
    [optionLabels.userns_mode]: "host",
  };
  const rows = [
    { offers: {}, want: { hostUsers: true } },
    { offers: { remapsUsers: true, allowsPrivileged: true }, want: { hostUsers: true } },
    {
      offers: { allowsDevices: true },
      want: { hostUsers: true, deviceRules: [{ type: "c", major: 188, access: "rw" }] },
    },
    { offers: { remapsUsers: true }, want: /needs --allow-privileged/ },
  ];
  for (const { offers, want } of rows) {
    it(`on a node that offers ${JSON.stringify(offers)}`, () => {
      const task = completeObject("task", { id: "t", spec: { container: { labels } } });
      const { description } = completeObject("node", { id: "n", description: { offers } });
      const plan = () =>
        withOptions(task, must(description, "the description"), { resources: {} } as ContainerSpec);
      if (want instanceof RegExp) assert.throws(plan, want);
      else assert.deepEqual(plan().hostOptions, want);
    });
  }
});
