import { must } from "../../../../../../src/base/assert.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { admitSpec } from "../../../../../../src/platform/monitoring/manager/autoscaler/admit-spec.ts";
import { aNamedService, stateWith } from "../../../../../support/fakes/states.ts";
import { refused, table } from "../../../../../support/tables.ts";

const scaled = (name: string, replicas: number, policy = "min=1,max=9,cpu=70") =>
  aNamedService(name, {
    replicated: { replicas },
    annotations: { labels: { "skep.autoscale": policy } },
  });

table(
  "an autoscaled service with two replicas",
  (wanted: Service) =>
    admitSpec(stateWith(), must(wanted.spec, "the spec"), scaled(wanted.id, 2)).warnings.join(),
  {
    "cannot be scaled by hand": [scaled("web", 5), refused(/stay at 2 instead of 5/)],
    "only warns in a stack": [scaled("shop_web", 5), /stay at 2/],
    "only warns beside another change": [scaled("web", 5, "min=1,max=8,cpu=70"), /stay at 2/],
    "may be scaled to a new minimum": [scaled("web", 5, "min=5,max=9,cpu=70"), ""],
  },
);
