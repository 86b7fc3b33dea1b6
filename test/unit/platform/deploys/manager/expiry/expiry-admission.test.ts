import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import type { ServiceSpec } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { StackExpiryInput } from "../../../../../../src/gen/skep/StackExpiry.ts";
import {
  admitExpiry,
  requestStackRemoval,
} from "../../../../../../src/platform/deploys/manager/expiry/admit.ts";
import { planExpiryDates } from "../../../../../../src/platform/deploys/manager/expiry/dates.ts";
import { recordExternalVolumes } from "../../../../../../src/platform/deploys/manager/expiry/external-volumes.ts";
import { aCluster, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../../../problems/manager/detection/tasks.ts";
import { aRelease, aRequest, ofStack } from "../releases/shop-releases.ts";

const { labels } = ofStack("").annotations;
const mounting = (given = {}) =>
  aServiceSpec({ task: aTaskSpecMounting("data", { volume: { labels: given } }) });
const [declared, external] = [mounting(labels), mounting()];
const dataOf = (stack: string): State => {
  const { labels } = ofStack("data", stack).annotations;
  return { node: [aHolder(1, [{ labels }])], volume: [aVolume({ labels })] };
};
const web = aNamedService("shop_web");
const leftOver = { expiry: [{ id: "shop", lifetimeMs: 5, at: ago(-9) }] };
const expiring = { ...leftOver, service: [web] };
const none = { warnings: [], expiry: undefined };

table(
  "the expiry of a stack after a deploy",
  ([request, given]: [CreateReleaseRequestInput, State]) => {
    const tx = stateWith(given);
    return { warnings: admitExpiry(tx, aRequest(request), []), expiry: tx.get("expiry", "shop") };
  },
  {
    "is set for a new stack": [[{ lifetimeMs: 7 }, {}], having({ expiry: { lifetimeMs: 7 } })],
    "is renewed": [[{ lifetimeMs: 7 }, expiring], having({ expiry: { lifetimeMs: 7, at: null } })],
    "is refused for a stack that runs without one": [
      [{ lifetimeMs: 7 }, { service: [web] }],
      refused(/shop/),
    ],
    "spares a volume that is older": [
      [{ lifetimeMs: 7 }, dataOf("shop")],
      having({ warnings: [/data exists already/], expiry: { keptVolumes: ["data"] } }),
    ],
    "covers the volumes of an earlier expiry": [
      [{ lifetimeMs: 7 }, { ...dataOf("shop"), ...leftOver }],
      having({ expiry: { keptVolumes: [] } }),
    ],
    "stays if the deploy names none": [
      [{}, expiring],
      having({ warnings: [/still expires/], expiry: { at: ago(-9) } }),
    ],
    "is removed on request": [[{ lifetimeMs: 0 }, expiring], none],
    "is not inherited from a removed stack": [
      [{}, { ...leftOver, service: [{ ...web, pendingDelete: true }] }],
      none,
    ],
    "stays while the first release is under way": [
      [{}, { ...leftOver, release: [aRelease(1)] }],
      having({ expiry: { lifetimeMs: 5 } }),
    ],
    "cannot change during the removal": [
      [{ lifetimeMs: 0 }, { expiry: [{ id: "shop", isEnding: true }] }],
      refused(/is being removed/),
    ],
  },
);

table(
  "the removal of a stack with its volumes",
  (stack: string) => requestStackRemoval(stateWith(), stack),
  {
    "needs no expiry": ["shop", accepted],
    "needs a name": ["", refused(/needs a name/)],
  },
);

table(
  "an expiry at the agreed time",
  ([given, release = []]: [StackExpiryInput, Release[]?]) =>
    planExpiryDates(
      stateWith({ expiry: [{ id: "shop", lifetimeMs: 5_000, ...given }], release }),
      nowMs,
    ),
  {
    "gets its date": [[{}], having([{ at: ago(-5), isEnding: false }])],
    "waits for its date": [[{ at: ago(-1) }], []],
    "begins to end on its date": [[{ at: ago(0) }], having([{ isEnding: true }])],
    "does so only once": [[{ at: ago(0), isEnding: true }], []],
    "waits for a release": [[{ at: ago(0) }, [aRelease(1)]], []],
  },
);

table(
  "the record of external volumes",
  ({
    specs,
    names,
    haveRun = false,
    owner = "shop",
    stack = "shop",
  }: {
    specs: ServiceSpec[];
    names?: string[];
    haveRun?: boolean;
    owner?: string;
    stack?: string;
  }) => {
    const tx = stateWith({
      ...dataOf(owner),
      cluster: [aCluster(names && { externalVolumes: { names } })],
    });
    recordExternalVolumes(tx, stack, specs, { haveRun });
    return tx.cluster()?.externalVolumes?.names;
  },
  {
    "gains one that its stack no longer declares": [{ specs: [external] }, ["data"]],
    "omits one that another service declares": [{ specs: [external, declared] }, undefined],
    "omits that of another stack": [{ specs: [external], owner: "blog" }, undefined],
    "ignores services without a stack": [{ specs: [external], owner: "", stack: "" }, undefined],
    "omits one that is not mounted": [
      { specs: [aServiceSpec({ task: aTaskSpecMounting("logs") })] },
      undefined,
    ],
    "keeps one that a new release declares": [{ specs: [declared], names: ["data"] }, ["data"]],
    "loses it once that has run": [{ specs: [declared], names: ["data"], haveRun: true }, []],
  },
);
