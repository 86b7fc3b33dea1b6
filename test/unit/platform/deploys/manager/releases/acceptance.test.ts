import { ClusterError } from "../../../../../../src/base/errors.ts";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { NetworkSpecInput } from "../../../../../../src/gen/skep/NetworkSpec.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { acceptRelease } from "../../../../../../src/platform/deploys/manager/releases/accept.ts";
import type { Writes } from "../../../../../../src/platform/deploys/manager/releases/writes.ts";
import { releaseWrites } from "../../../../../../src/platform/wiring/manager/control/release-writes.ts";
import { aNetwork } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aRoutedService,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aRequest, aStep, deployed, ofStack } from "./shop-releases.ts";

const [web, db] = [aNamedService("shop_web"), aNamedService("shop_db")];
const [formerKey, otherFormerKey] = ["a".repeat(64), "b".repeat(64)];
const stepsWith = (...keys: string[]) =>
  [web, db].map((service, at) => aStep(service, { buildKey: keys[at] ?? "" }));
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

const running = (earlier: ReleaseInput = {}): State => ({
  service: [web, db],
  release: [aRelease(1, { ...deployed, steps: stepsWith(), ...earlier })],
});
const withId = (requestId: string) => ({ origin: { requestId } });
const stray = { service: [aNamedService("shop_old")] };
const onlyWeb = { services: [aStep(web)] };
const key = (text: string) => ({ ...ofStack("key"), data: Buffer.from(text) });
const withKey = {
  ...running({ files: [{ table: "secret", name: "key", id: "v1" }] }),
  secret: [{ id: "v1", spec: key("a") }],
};
const outsider = aNamedService("blog_web", {
  task: {
    container: {
      image: "web:1",
      secrets: [{ secretId: "v1", secretName: "key", file: { name: "key" } }],
    },
  },
});
const shared = { ...withKey, service: [web, db, outsider] };
const plainNet = { ...ofStack("shop_net"), driver: { name: "overlay" } };
const safeNet = { ...plainNet, driver: { name: "overlay", options: { encrypted: "" } } };
const withNet = (spec: NetworkSpecInput) => ({
  ...running({ networks: [{ id: "network1", name: "shop_net", spec: plainNet }] }),
  network: [aNetwork({ spec })],
});
const unchanged = having({ isUnchanged: true, warnings: [] });
const second = having({ release: { number: 2, ignoresTraffic: undefined }, warnings: [] });

table(
  "a request for a release",
  ([request, given]: [CreateReleaseRequestInput, State]) => accept(request, given),
  {
    "gets the same answer when it is repeated": [
      [withId("a"), { release: [aRelease(1, { ...withId("a"), warnings: { texts: ["mind"] } })] }],
      having({ release: { number: 1 }, warnings: ["mind"] }),
    ],
    "is refused while another is under way": [
      [withId("b"), { release: [aRelease(1, withId("a"))] }],
      refused(/is being deployed/),
    ],
    "has its warnings stored for a repetition": [
      [{ ...onlyWeb, ...withId("a") }, stray],
      having({ first: { warnings: { texts: [/shop_old/] } } }),
    ],
    "has none stored without an id": [[onlyWeb, stray], having({ first: { warnings: undefined } })],
    "has no empty list stored": [
      [{ ...onlyWeb, ...withId("a") }, {}],
      having({ first: { warnings: undefined } }),
    ],
    "is a release after a failed one": [[{}, running({ state: "RELEASE_FAILED" })], second],
    "is a release if it starts a stopped service": [
      [{}, { ...running(), service: [web, { ...db, stopped: true }] }],
      second,
    ],
    "changes nothing with the same secret": [[{ secrets: [key("a")] }, shared], unchanged],
    "names the other users of a changed secret": [
      [{ secrets: [key("b")] }, shared],
      having({
        warnings: [/blog_web also uses/],
        release: { files: [{ outcome: "changed", beforeId: "v1" }] },
      }),
    ],
    "restores a secret that was changed by hand, on request": [
      [
        { isRollback: true, rollbackTo: 1, rollbackOptions: { values: "restore" } },
        {
          ...withKey,
          secret: [
            { id: "v1", spec: key("a"), superseded: ago(1) },
            { id: "v2", spec: key("b") },
          ],
        },
      ],
      having({
        isUnchanged: false,
        release: { files: [{ id: "v1", outcome: "changed", beforeId: "v2" }] },
      }),
    ],
    "changes nothing with the same network": [[network, withNet(plainNet)], unchanged],
    "is a release if it encrypts a network": [
      [{ networks: [safeNet] }, withNet(plainNet)],
      having({
        release: {
          number: 2,
          networks: [{ getsEncrypted: true, spec: { annotations: { name: "shop_net" } } }],
        },
      }),
    ],
    "does not encrypt it twice": [[{ networks: [safeNet] }, withNet(safeNet)], unchanged],
    "does not decrypt it": [[network, withNet(safeNet)], unchanged],
    "says so in a rollback": [
      [{ isRollback: true, rollbackTo: 1 }, withNet(safeNet)],
      having({ warnings: [/stays encrypted/] }),
    ],
    "rolls back silently with a plain network": [
      [{ isRollback: true, rollbackTo: 1 }, withNet(plainNet)],
      unchanged,
    ],
    "does not take over the network of another stack": [
      [
        { ...onlyWeb, networks: [safeNet] },
        { network: [aNetwork({ spec: { ...safeNet, ...ofStack("shop_net", "blog") } })] },
      ],
      having({ release: { networks: [{ spec: null }] } }),
    ],
    "names the service that would be refused": [
      [{ services: [aStep(aNamedService("shop_web", { task: { container: {} } }))] }, {}],
      refused(/shop_web would be refused/),
    ],
    "needs a service": [[{ services: [] }, {}], refused(/needs a service/)],
    "may have a dependency": [
      [
        {
          services: [
            aStep(db),
            aStep(web, { dependsOn: [{ service: db.id, condition: "service_started" }] }),
          ],
        },
        running(),
      ],
      second,
    ],
    "must list that first": [
      [{ services: [aStep(web, { dependsOn: [{ service: db.id }] })] }, {}],
      refused(/must come before/),
    ],
    "cannot return to a failed release": [
      [{ isRollback: true, rollbackTo: 1 }, running({ state: "RELEASE_FAILED" })],
      refused(/has failed/),
    ],
  },
);

const edited = (service: Service) => ({ ...service, specVersion: { index: 9 } });

table(
  "a deploy after its dry run",
  (since: State) => {
    const request = {
      ...network,
      services: [aStep(aNamedService(web.id, { replicated: { replicas: 2 } })), aStep(db)],
    };
    const { basis } = accept(request, withNet(plainNet));
    return accept({ ...request, basis }, { ...withNet(plainNet), ...since });
  },
  {
    "ignores an edit of a service that it keeps": [{ service: [web, edited(db)] }, accepted],
    "is refused after an edit of one that it changes": [
      { service: [edited(web), db] },
      refused(/changed a moment ago/),
    ],
    "is refused if a network was replaced": [
      { network: [aNetwork({ id: "other", spec: plainNet })] },
      refused(/changed a moment ago/),
    ],
  },
);
