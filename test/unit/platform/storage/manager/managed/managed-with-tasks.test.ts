import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { planManagedVolumes } from "../../../../../../src/platform/storage/manager/managed/plan-managed.ts";
import { planVolumeRecords } from "../../../../../../src/platform/storage/manager/managed/plan-records.ts";
import { aHolder, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMount,
  aMounter,
  anonymous,
  aTaskOf,
  aVolumeNamed,
  composed,
  type Mounting,
  ofShop,
  pending,
  usedBy,
} from "../volumes/mounting-services.ts";
import { deleting, running, type Situation, stateOf } from "../volumes/used-volumes.ts";

const shop = (mount: string | MountInput, given: Mounting = {}) =>
  aMounter("shop_db", [mount], { ...composed, ...given });
const [unnamed, named] = [shop(""), shop("data")];
const keeping = { volumes: [{ name: anonymous }] };
const outdated = { service: { kept: { superseded: [anonymous] } } };
const isValid = having({ services: [{ kept: { superseded: [] } }] });
const isGiven = having({ tasks: [{ desiredState: "RUNNING", kept: keeping }] });
const isReplaced = having({ tasks: [{ desiredState: "SHUTDOWN", moving: true }] });
const [atHome, away] = [{ volume: [aVolumeNamed(anonymous)] }, { nodeId: "node2" }];

table(
  "the anonymous volume of a slot",
  ([service, tasks, given]: [Service, TaskInput[], State?]) =>
    planManagedVolumes(
      stateWith({
        ...running(service, ...tasks),
        node: [aHolderOf([anonymous]), aHolder(2, [])],
        ...given,
      }),
      service,
    ),
  {
    "stays valid while the task with a new mount waits": [[named, [pending]], isValid],
    "stays valid while a task of the old spec runs": [
      [named, [{ spec: aTaskOf(unnamed).spec }]],
      isValid,
    ],
    "stays outdated without tasks": [[shop("data", outdated), []], having({ services: [] })],
    "is valid again when the spec returns to it": [[shop("", outdated), []], isValid],
    "is not given to a task that is stopping": [
      [unnamed, [{ desiredState: "SHUTDOWN" }]],
      having({ tasks: [] }),
    ],
    "is not given to a service that is being deleted": [
      [shop("", deleting), [{}]],
      { services: [], tasks: [] },
    ],
    "is given to the task on its node": [[unnamed, [{}]], isGiven],
    "is given to the task at its home": [[unnamed, [{}], atHome], isGiven],
    "replaces a task elsewhere before it has a record": [[unnamed, [away]], isReplaced],
    "replaces a task with another copy than the home": [
      [
        unnamed,
        [away],
        { ...atHome, node: [aHolderOf([anonymous]), aHolder(2, [{ name: anonymous }])] },
      ],
      isReplaced,
    ],
    "spares a task that has it already": [[unnamed, [{ ...away, kept: keeping }], atHome], isGiven],
    "is forgotten without Compose's meaning": [
      [aMounter("shop_db", [], { service: { kept: keeping } }), []],
      having({ services: [{ kept: { volumes: [] } }] }),
    ],
  },
);

const kept = { volumes: [{ name: anonymous, slot: 1, path: "/data", isSource: true }] };
const declaring = (mount: string) => shop(aMount(mount, { labels: ofShop }), { service: { kept } });
const [declaringService, own] = [declaring("data"), usedBy("shop_db")];

table(
  "the volumes that become heirs, or cease to be",
  ([service, ...situation]: [Service, ...Situation]) =>
    planVolumeRecords(stateOf(situation), service).map((record) => [
      record.id,
      record.kept?.volumes.length,
    ]),
  {
    "are none while the service is being deleted": [
      [{ ...declaringService, pendingDelete: true }, own],
      [],
    ],
    "lack a mount at another path": [[declaring("data:/other"), own], []],
    "include one that another service has only named": [
      [declaringService, { users: [...own.users, { service: "shop_web" }] }],
      [["data", 1]],
    ],
    "lack the service's other volumes": [
      [declaringService, own, { volume: [aVolumeNamed("log", own)] }],
      [["data", 1]],
    ],
    "include the former heir": [
      [declaringService, own, { volume: [aVolumeNamed("log", { kept })] }],
      [
        ["data", 1],
        ["log", 0],
      ],
    ],
  },
);
