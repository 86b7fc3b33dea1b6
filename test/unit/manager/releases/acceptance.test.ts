import { ClusterError } from "../../../../src/base/errors.ts";
import type { CreateReleaseRequestInput } from "../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { ReleaseInput } from "../../../../src/gen/skep/Release.ts";
import { releaseWrites } from "../../../../src/platform/manager/control/release-writes.ts";
import { acceptRelease } from "../../../../src/platform/manager/releases/accept.ts";
import type { Writes } from "../../../../src/platform/manager/releases/writes.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../support/fakes/states.ts";
import { having, refused, table } from "../../../support/tables.ts";
import { nowMs } from "../problems/tasks.ts";
import { aRelease, aRequest, aStep, deployed, ofStack } from "./shop-releases.ts";

const [web, db] = [aNamedService("shop_web"), aNamedService("shop_db")];
const [formerKey, otherFormerKey] = ["a".repeat(64), "b".repeat(64)];
const stepsWith = (...keys: string[]) =>
  [web, db].map((one, at) => aStep(one, { buildKey: keys[at] ?? "" }));
const commit = (gitCommit: string, ...ancestors: string[]) => ({
  origin: { gitCommit, place: { checkout: { ancestors } } },
});
const network = { networks: [{ ...ofStack("shop_net"), driver: { name: "overlay" } }] };

function accept(request: CreateReleaseRequestInput, given: State, writes = releaseWrites()) {
  const begin = () => stateWith(given);
  const tx = begin();
  const response = acceptRelease(tx, aRequest({ services: stepsWith(), ...request }), {
    begin,
    writes,
    nowMs,
    newId: () => "new",
  });
  return { ...response, first: tx.get("release", "shop/1") };
}

table(
  "a deploy of the services that run",
  ([request, earlier, given]: [CreateReleaseRequestInput, ReleaseInput?, State?]) =>
    accept(request, {
      service: [web, db],
      release: [aRelease(1, { ...deployed, steps: stepsWith(), ...earlier })],
      ...given,
    }),
  {
    "changes nothing": [[{}], having({ isUnchanged: true, warnings: [], release: { number: 1 } })],
    "is a release with a new network": [
      [network],
      having({ isUnchanged: false, release: { number: 2, timeoutMs: 600_000 } }),
    ],
    "has its own timeout": [
      [{ ...network, timeoutMs: 5_000 }],
      having({ release: { timeoutMs: 5_000 } }),
    ],
    "is a release if the last one had other services": [
      [{}, { steps: [aStep(web)] }],
      having({ isUnchanged: false }),
    ],
    "renews build keys of the former kind": [
      [{ services: stepsWith("x", "y") }, { steps: stepsWith(formerKey, formerKey) }],
      having({ isUnchanged: true, first: { steps: [{ buildKey: "x" }, { buildKey: "y" }] } }),
    ],
    "is a release with another key of the former kind": [
      [{ services: stepsWith(otherFormerKey) }, { steps: stepsWith(formerKey) }],
      having({ isUnchanged: false }),
    ],
    "is a release with another key of the present kind": [
      [{ services: stepsWith("y") }, { steps: stepsWith("x") }],
      having({ isUnchanged: false }),
    ],
    "records a later commit": [
      [commit("c", "b", "a"), commit("a")],
      having({ isUnchanged: true, first: commit("a", "b", "a") }),
    ],
    "warns of one that stays stopped": [
      [{ keptServices: ["shop_db"] }, {}, { service: [web, { ...db, stopped: true }] }],
      having({ warnings: [/shop_db stays stopped/] }),
    ],
    "is refused beyond 4 MiB": [
      [{ ...network, origin: { compose: "x".repeat(4 * 2 ** 20) } }],
      refused(/larger than 4 MiB/),
    ],
  },
);

table(
  "the services that a deploy removes",
  ([obstacle, error]: [string, Error?]) => {
    const createService: Writes["createService"] = (tx) => {
      if (tx.get("service", obstacle)?.pendingDelete === false)
        throw error ?? new ClusterError("ALREADY_EXISTS", "taken");
      return [];
    };
    const { release } = accept(
      { services: [aStep(web)], prune: "all" },
      { service: [db, aRoutedService("shop_site", "a.test:80")] },
      { ...releaseWrites(), createService },
    );
    return release?.steps.map(({ name }) => name).join(" ");
  },
  {
    "go last": [[""], "shop_web shop_db shop_site"],
    "go first if they have a route that may be in the way": [
      ["shop_site"],
      "shop_site shop_web shop_db",
    ],
    "all go first if that is not enough": [["shop_db"], "shop_db shop_site shop_web"],
    "do not make way for a programming error": [
      ["shop_site", new TypeError("a bug")],
      refused(/a bug/),
    ],
  },
);
