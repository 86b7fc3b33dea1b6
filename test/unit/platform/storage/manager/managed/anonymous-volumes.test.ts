import {
  managedVolumeName,
  renewalLabel,
} from "../../../../../../src/api/syntax/managed-volume.ts";
import type { CreateReleaseRequest } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { planManagedVolumes } from "../../../../../../src/platform/storage/manager/managed/plan-managed.ts";
import { planVolumeRecords } from "../../../../../../src/platform/storage/manager/managed/plan-records.ts";
import { inheritedState } from "../../../../../../src/platform/storage/manager/managed/removed-services.ts";
import { withRenewals } from "../../../../../../src/platform/storage/manager/managed/renewals.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aHostWithPath,
  aMount,
  aMounter,
  anonymous,
  aTaskOf,
  aVolumeNamed,
  composed,
  imageDeclaring,
  type Mounting,
  ofShop,
  pending,
  scaledTo,
  usedBy,
} from "../volumes/mounting-services.ts";

const db = (mount: string | MountInput, given: Mounting = {}) =>
  aMounter("shop_db", [mount], { ...composed, ...given });
const [unnamed, named, second] = [db(""), db("data"), `${anonymous}-2`];
const keeping = (...names: string[]) => ({ volumes: names.map((name) => ({ name })) });
const serviceKeeps = (kept: object) => having({ services: [{ kept }] });
const both = { node: [aHolderOf([anonymous, second])] };
const atHome = { volume: [aVolumeNamed(anonymous)] };
const away = { nodeId: "node2" };
const isReplaced = having({ tasks: [{ desiredState: "SHUTDOWN", moving: true }] });

table(
  "an anonymous volume with data",
  ([service, tasks, given]: [Service, TaskInput[], State?]) =>
    planManagedVolumes(
      stateWith({
        service: [service],
        node: [aHolderOf([anonymous]), aHolder(2, [])],
        task: tasks.map((task, at) => aTaskOf(service, { id: `t${at}`, ...task })),
        ...given,
      }),
      service,
    ),
  {
    "is given to a waiting task": [
      [unnamed, [pending]],
      having({ tasks: [{ desiredState: "RUNNING", kept: keeping(anonymous) }] }),
    ],
    "is not given to a failed task": [
      [unnamed, [{ status: { state: "FAILED" } }]],
      having({ tasks: [] }),
    ],
    "replaces a task on another node": [[unnamed, [away], atHome], isReplaced],
    "does so although that has other volumes": [
      [unnamed, [{ ...away, kept: keeping("other") }], atHome],
      isReplaced,
    ],
    "is not kept for a removed slot": [[unnamed, [], both], serviceKeeps(keeping(anonymous))],
    "is kept while that has a task": [
      [unnamed, [{ slot: 2 }], both],
      serviceKeeps(keeping(anonymous, second)),
    ],
    "is kept for all slots without replicas": [
      [db("", scaledTo(0)), [], both],
      serviceKeeps(keeping(anonymous, second)),
    ],
    "is outdated whatever other slots do": [
      [named, [{}, { ...pending, slot: 2 }]],
      serviceKeeps({ superseded: [anonymous] }),
    ],
    "is outdated once its slot runs with a new mount": [
      [named, [{}]],
      serviceKeeps({ superseded: [anonymous] }),
    ],
    "is not while only another slot does": [
      [named, [{ slot: 2 }]],
      serviceKeeps({ superseded: [], volumes: [{ isSource: true }] }),
    ],
  },
);

const kept = { volumes: [{ name: anonymous, slot: 1, path: "/data", isSource: true }] };
const declared = aMount("data", { labels: ofShop });
const [declaringService, returning] = [
  db(declared, { service: { kept } }),
  db(declared, { service: { kept, previousSpec: db(anonymous).spec } }),
];

table(
  "a new mount is the heir of an anonymous volume",
  ([service, given]: [Service, State?]) =>
    planVolumeRecords(
      stateWithData({ service: [service], volume: [aVolume(usedBy("shop_db"))], ...given }),
      service,
    ).flatMap((record) => record.kept?.volumes.map(({ heir }) => heir?.name)),
  {
    "if the stack declares it": [[declaringService], ["data"]],
    "not if it is external": [[db("data", { service: { kept } })], []],
    "not before the service is its user": [[declaringService, { volume: [aVolume()] }], []],
    "not if another service has used it": [
      [declaringService, { volume: [aVolume(usedBy("shop_db", "shop_web"))] }],
      [],
    ],
    "not while another service names the old one": [
      [declaringService, { service: [declaringService, aMounter("shop_web", [anonymous])] }],
      [],
    ],
    "although its previous spec names the old one": [[returning], ["data"]],
  },
);

const renewed = (source: string, renewal?: string) =>
  having({ labels: { [renewalLabel]: renewal }, mounts: [{ source }] });
const nameAfter = (renewal: string) => managedVolumeName("shop", "db", "/data", 1, renewal);

table(
  "a deploy",
  ([mount, renewsVolumes, given]: [string, boolean, State?]) =>
    withRenewals(
      stateWith({ node: [aHost(1, imageDeclaring())], ...given }),
      partOf<CreateReleaseRequest>({
        renewsVolumes,
        dependencies: [],
        services: [{ spec: db(mount).spec }],
      }),
      () => "new",
    ).services[0]?.spec?.task?.container,
  {
    "keeps an anonymous volume": [[anonymous, false], renewed(anonymous)],
    "renews it on request": [[anonymous, true], renewed(nameAfter("new"), "new")],
    "keeps the last renewal": [
      [anonymous, false, { service: [db("", { labels: { [renewalLabel]: "old" } })] }],
      renewed(nameAfter("old"), "old"),
    ],
    "renews no service with only named volumes": [["data", true], renewed("data")],
    "renews the VOLUME of an image": [
      ["data", true, { node: [aHost(1, imageDeclaring("/log"))] }],
      renewed("data", "new"),
    ],
    "renews for an image that no node has": [["data", true, { node: [] }], renewed("data", "new")],
  },
);

const madeFolders = { folders: [{ path: "/srv", nodeId: "node1" }] };

table(
  "a new service inherits the folder of a removed one",
  (node: Node[]) =>
    inheritedState(
      stateWith({
        node,
        cluster: [aCluster({ removedServices: { services: [{ spec: named.spec, madeFolders }] } })],
      }),
      "shop_db",
    ),
  {
    "while it exists": [[aHostWithPath(1)], having({ madeFolders })],
    "not once it is gone": [[aHostWithPath(1, { kind: "PATH_MISSING" })], {}],
    "not once its node is gone": [[], {}],
  },
);
