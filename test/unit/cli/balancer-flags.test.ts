import assert from "node:assert/strict";
import { specOfFlags } from "../../../src/cli/service/create-spec.ts";
import { updatedSpec } from "../../../src/cli/service/update-spec.ts";
import {
  checkBalancerLabels,
  drainPeriodMs,
  keepSourcePorts,
  stopDelayOf,
} from "../../../src/model/networks/balancer-labels.ts";

describe("the load balancer's settings of a service", () => {
  const publish = [
    "published=443,target=8443,source=keep",
    "published=53,target=53,protocol=udp,source=keep",
    "80:80",
  ];
  const create = () => specOfFlags("web", [], { publish, stopDrainPeriod: "1m30s" });

  for (const { name, given, want } of [
    { name: "stay in other updates", given: { force: true }, want: ["443/tcp", "53/udp"] },
    { name: "go with their port", given: { publishRm: ["8443"] }, want: ["53/udp"] },
    {
      name: "can be turned off",
      given: { publishAdd: ["published=443,target=8443,source=hide"] },
      want: ["53/udp"],
    },
  ]) {
    it(name, () => assert.deepEqual(keepSourcePorts(updatedSpec(create(), given).Labels), want));
  }

  it("include a drain period, which is 5 s by default and may be 0", () => {
    const labels = [create().Labels, {}, updatedSpec(create(), { stopDrainPeriod: "0" }).Labels];
    assert.deepEqual(labels.map(drainPeriodMs), [90_000, 5_000, 0]);
  });

  it("include a stop delay, which an empty value gives back to the default", () => {
    const set = specOfFlags("web", [], { stopDelay: "45s" });
    const labels = [set.Labels, updatedSpec(set, { stopDelay: "" }).Labels];
    assert.deepEqual(labels.map(stopDelayOf), [
      { ms: 45_000, isAutomatic: false },
      { ms: 0, isAutomatic: true },
    ]);
  });

  for (const [given, want] of [
    ["published=80,target=80,source=yes", /keep, hide/],
    ["target=80,source=keep", /a published port/],
    ["target=80,mode=host,source=hide", /mode=ingress/],
  ] as const) {
    it(`refuse --publish ${given}`, () =>
      assert.throws(() => specOfFlags("web", [], { publish: [given] }), want));
  }

  for (const [label, values] of Object.entries({
    "skep.stop-drain-period": ["", "5", "-1s", "2h"],
    "skep.stop-delay": ["", "5", "-1s", "2h"],
    "skep.keep-source": ["", "true", "0", "70000", "80,", "80/icmp"],
  })) {
    it(`refuse a malformed label ${label}`, () => {
      for (const value of values)
        assert.throws(() => checkBalancerLabels({ [label]: value }), new RegExp(label), value);
    });
  }
});
