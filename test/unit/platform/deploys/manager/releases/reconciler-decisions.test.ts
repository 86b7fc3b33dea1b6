import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { releaseReconciler } from "../../../../../../src/platform/deploys/manager/releases/release-reconciler.ts";
import type { RouteResponses } from "../../../../../../src/platform/sites/manager/traffic/route-responses.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, type Parts, partOf, table } from "../../../../../support/tables.ts";
import { nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aStep, deployed, ofStack } from "./shop-releases.ts";

const web = aNamedService("shop_web");
const object = { spec: ofStack("x") };
const ofTask = { serviceAnnotations: object.spec.annotations };

table(
  "the stacks that an event concerns between releases",
  ([event, release = [aRelease(1, deployed)]]: [Parts<StoreEvent>, Release[]?]) =>
    releaseReconciler(releaseWrites()).keysOf(partOf<StoreEvent>(event), stateWith({ release })),
  {
    "a removed service": [[{ kind: "remove", table: "service", object }], ["shop"]],
    "a removed network": [[{ kind: "remove", table: "network", object }], ["shop"]],
    "a removed secret": [[{ kind: "remove", table: "secret", object }], ["shop"]],
    "a removed config": [[{ kind: "remove", table: "config", object }], ["shop"]],
    "a removed node with a stack's label": [[{ kind: "remove", table: "node", object }], []],
    "a removed task": [[{ kind: "remove", table: "task", object: ofTask }], []],
    "an updated service": [[{ kind: "update", table: "service", object }], []],
    "a removal in a cluster without releases": [
      [{ kind: "remove", table: "service", object }, []],
      [],
    ],
  },
);

function reconcile([given, afterMs = 0]: [State, number?]) {
  const tx = stateWith({ node: [aNode()], ...given });
  const { changes, ...rest } = releaseReconciler(
    releaseWrites(),
    partOf<RouteResponses>({}),
  ).reconcile(tx, "shop", { nowMs: nowMs + afterMs, newId: () => "new" });
  for (const change of changes) change(tx);
  return { ...rest, releases: [...tx.all("release")], services: [...tx.all("service")] };
}

const ended = { release: [aRelease(1, deployed)] };
const underWay = (...steps: ReleaseStepInput[]) => ({
  service: [{ ...web, isProbed: true }],
  release: [aRelease(1, { steps: [aStep(web, { action: "STEP_KEEP", begunAt: null }), ...steps] })],
});
const creation = (service: Service) => aStep(service, { serviceId: "", begunAt: null });

table("the reconciler of releases", reconcile, {
  "keeps those of a stack that exists": [
    [{ ...ended, service: [web] }, 60_000],
    having({ releases: [{}] }),
  ],
  "keeps those of a removed stack for a minute": [
    [ended],
    having({ releases: [{}], wakeAtMs: nowMs + 60_000 }),
  ],
  "forgets them then": [[ended, 60_000], having({ releases: [] })],
  "passes over a stack without any": [[{}], { releases: [], services: [] }],
  "stops the probes at the end": [
    [underWay()],
    having({ alsoDecide: undefined, services: [{ isProbed: false }] }),
  ],
  "keeps them during a step, and goes on at once": [
    [underWay(creation(aNamedService("shop_db")))],
    having({ alsoDecide: ["shop"], services: [{ isProbed: true }, { id: "new" }] }),
  ],
  "checks routes before the first step": [
    [underWay(creation(aRoutedService("shop_site", "a.test:80")))],
    having({ releases: [{ steps: [{}, { begunAt: null, routeCheck: {} }] }] }),
  ],
});
