import type { Release, ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import { electionProblems } from "../../../../../../src/platform/problems/manager/detection/election-problems.ts";
import { releaseProblems } from "../../../../../../src/platform/problems/manager/detection/release-problems.ts";
import {
  routeThresholdProblems,
  siteProblems,
} from "../../../../../../src/platform/problems/manager/detection/site-problems.ts";
import { aCluster, aNode, aService } from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aRoutedService,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { aRelease, deployed } from "../../../deploys/manager/releases/shop-releases.ts";
import { ago, nowMs } from "./tasks.ts";

const says = (text: RegExp) => having([{ text }]);
const broken = (number: number, given: ReleaseInput = {}) =>
  aRelease(number, {
    state: "RELEASE_FAILED",
    failure: { message: "boom" },
    endedAt: ago(1),
    ...given,
  });
const site = (name: string, routes = "a.test:80") => aRoutedService(name, routes);

table(
  "a failed deploy",
  (release: Release[]) =>
    releaseProblems(stateWith({ release, service: [site("shop_web")] }), nowMs),
  {
    "is a problem while it is undone": [
      [broken(1, { state: "RELEASE_UNDOING", endedAt: null })],
      says(/release 1 of stack shop has failed: boom/),
    ],
    "stays one during the next deploy": [[broken(1), aRelease(2)], says(/release 1 /)],
    "ends with a later success": [[aRelease(10, deployed), broken(9)], []],
  },
);

table(
  "the problems of sites",
  (given: State) => siteProblems(stateWith({ service: [site("web")], ...given }), nowMs),
  {
    "name a rival of the same stack": [
      { service: [site("shop_a"), site("shop_b")] },
      says(/service shop_a has it/),
    ],
    "do not name that of another stack": [
      { service: [site("blog_a"), site("shop_b")] },
      says(/another stack has it/),
    ],
    "include a missing hook for DNS": [
      { cluster: [aCluster({ acme: { spec: { dns: { hook: "gone" } } } })] },
      says(/^--dns-hook: .*gone/),
    ],
    "have an expired certificate once for all routes": [
      {
        service: [site("web", "a.test:80;a.test/api:80")],
        certificate: [
          {
            id: "a.test",
            wanted: "ISSUER_SECRET",
            served: { issuer: "ISSUER_SECRET", expiresAt: ago(9) },
          },
        ],
      },
      says(/^site a.test: /),
    ],
    "include a missing error page": [
      { service: [site("web", "a.test:80,error-page=page")] },
      says(/is not served: .*page/),
    ],
    "exclude one that exists": [
      {
        service: [site("web", "a.test:80,error-page=page")],
        config: [aFile("page", "<p>Sorry</p>")],
      },
      [],
    ],
  },
);

table(
  "the command for a failing route",
  (route: string) =>
    routeThresholdProblems(aService({ failingRoutes: { routes: [{ route, percent: 50 }] } })),
  {
    "names it": ["a.test", says(/top a\.test/)],
    "quotes a wildcard": ["*.a.test", says(/top '\*\.a\.test'/)],
  },
);

table(
  "the text about frequent elections",
  ([length, delayMs]: [number, number]) =>
    electionProblems(
      stateWith({
        node: [aNode()],
        cluster: [
          aCluster({
            frequentElections: {
              elections: Array.from({ length }, () => ({
                nodeId: "node1",
                cause: "disk",
                delayMs,
                at: ago(0),
              })),
            },
          }),
        ],
      }),
      nowMs,
    ),
  {
    "has their count and delay": [[3, 2_000], says(/^3 recent .* slow on host1 for up to 2 s;/)],
    "leaves out a short delay": [[3, 100], says(/slow on host1;/)],
    "says that a full list may lack some": [[100, 100], says(/^at least 100 /)],
  },
);
