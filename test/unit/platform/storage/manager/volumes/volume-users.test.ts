import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { policyLabel } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { Volume, VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { originalOf } from "../../../../../../src/platform/storage/manager/volumes/empty-duplicate.ts";
import { jointDuplicates } from "../../../../../../src/platform/storage/manager/volumes/joint-duplicates.ts";
import { planRemoval } from "../../../../../../src/platform/storage/manager/volumes/remove-volumes.ts";
import {
  planUsers,
  volumeFor,
} from "../../../../../../src/platform/storage/manager/volumes/users.ts";
import {
  aHolder,
  aVolume,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aMount,
  aMounter,
  aMove,
  aTaskOf,
  homeOn,
  ofShop,
  pending,
  stopped,
  usedBy,
} from "./mounting-services.ts";
import { choiceFor } from "./used-volumes.ts";

const on = (n: number, name = "db") => aMounter(name, ["data"], { on: n });
const naming = { users: [{ service: "web", isCurrent: true }] };
const homeless = { ...naming, home: null };

table(
  "a service that runs with a copy on another node",
  (given: VolumeInput) =>
    volumeFor(stateWithData({ volume: [aVolume(given)] }), aMounter("db"), "data", "node2").id,
  {
    "gets a volume of its own": [{}, "data@db"],
    "gets the plain name if that is free": [{ id: "data@web" }, "data"],
    "shares a volume without a home": [{ home: null }, "data"],
    "shares none that is being transferred": [{ home: null, transfer: aMove }, "data@db"],
  },
);

table(
  "a service with a constraint",
  ([own, volume, ...service]: [Service, VolumeInput, ...Service[]]) =>
    choiceFor(stateWithData({ volume: [aVolume(volume)], service }), own),
  {
    "takes no volume from its user": [[on(2), usedBy("web"), aMounter("web")], "out of reach"],
    "takes none from a service that may run at its home": [
      [on(2), naming, on(1, "web")],
      "out of reach",
    ],
    "shares it with one that may not": [[on(2), naming, on(2, "web")], "data"],
    "takes it from a removed service": [[on(2), usedBy("web")], "data"],
    "takes it from one that no longer mounts it": [
      [on(2), usedBy("web"), aMounter("web", [])],
      "data",
    ],
    "waits for data on a removed node": [
      [on(2), { ...usedBy("web"), home: homeOn(9) }, aMounter("web")],
      "data",
    ],
    "shares no new volume without a common node": [[on(2), homeless, on(1, "web")], "out of reach"],
    "shares it while it has no node": [[on(9), homeless, on(1, "web")], "data"],
    "shares it while the other has no node": [[on(2), homeless, on(9, "web")], "data"],
  },
);

const declared = aMount("data", { labels: { [stackLabel]: "blog" } });

table(
  "a guest that may not run at the home",
  ([mounts, copies]: [(string | MountInput)[], VolumeCopyInput[]]) =>
    choiceFor(
      stateWithData({
        volume: [aVolume({ labels: ofShop, ...usedBy("wiki_db") })],
        service: [aMounter("wiki_db")],
        node: [aHolder(1), aHolder(2, copies)],
      }),
      aMounter("blog_db", mounts, { on: 2 }),
    ),
  {
    "waits for the owner's data": [[["data"], []], "data"],
    "gets the copy that its node has": [[["data"], [{}]], "data@blog_db"],
    "does not wait if it declares the volume": [[["log:/log", declared], []], "out of reach"],
  },
);

const caching = aMounter("db", [
  aMount("data", { labels: { [policyLabel]: "cache" } }),
  "log:/log",
]);
const [remembered, forgotten] = [
  having({ home: homeOn(1), users: [{ service: "db", isCurrent: false }] }),
  having({ home: null, users: [] }),
];
const elsewhere = { nodeId: "node2" };

table(
  "a volume that its service turns into a cache",
  ([tasks, given]: [TaskInput[], VolumeInput?]) =>
    planUsers(
      stateWithData({
        service: [caching],
        volume: [aVolume({ ...usedBy("db"), ...given })],
        task: tasks.map((task, at) => aTaskOf(caching, { id: `t${at}`, ...task })),
      }),
      "db",
    ).find(({ id }) => id === "data"),
  {
    "keeps its home while a task runs there": [[[{}]], remembered],
    "keeps it while the next task waits": [[[stopped, pending]], remembered],
    "keeps it despite an old task elsewhere": [[[{}, { ...stopped, ...elsewhere }]], remembered],
    "loses it when the slot runs elsewhere": [[[stopped, elsewhere]], forgotten],
    "loses it if no task was there": [[[pending]], forgotten],
    "keeps it for another user": [
      [[], usedBy("db", "web")],
      having({ home: homeOn(1), users: [{ service: "web" }] }),
    ],
    "keeps it during a transfer": [
      [[], { transfer: aMove }],
      having({ home: homeOn(1), users: [] }),
    ],
  },
);

const former = (isSplit: boolean) => ({
  volume: [
    aVolume({ users: Array.from({ length: 17 }, (_, at) => ({ service: `old${at}`, isSplit })) }),
  ],
});

table(
  "the first listed user, when a service joins",
  (given: State) =>
    planUsers(stateWithData({ service: [aMounter("db")], ...given }), "db").map(({ id, users }) => [
      id,
      users[0]?.service,
    ]),
  {
    "is forgotten beyond 16 former ones": [former(false), [["data", "old1"]]],
    "stays if its replicas have split the volume": [former(true), [["data", "old0"]]],
    "leaves a volume that it has never used": [
      {
        volume: [aVolume({ users: [{ service: "db" }] })],
        task: [aTaskOf(aMounter("db"), elsewhere)],
      },
      [
        ["data", undefined],
        ["data@db", "db"],
      ],
    ],
  },
);

const twin = (given: VolumeInput = {}) =>
  aVolume({ id: "data@db", home: homeOn(2), ...usedBy("db"), ...given });
const empty = aHolder(2, [{ isEmpty: true }]);

table(
  "an empty second volume of a name",
  ([own, given, mount = "data"]: [Volume, State?, string?]) =>
    originalOf(
      stateWithData({ node: [aHolder(1), empty, aHolder(3)], ...given }),
      aMounter("db", [mount]),
      own,
    )?.id,
  {
    "gives way to the one with data": [[twin()], "data"],
    "stays with a second user": [[twin(usedBy("db", "web"))], undefined],
    "stays if it has replaced a copy": [[twin({ replaced: [{ copyId: "old" }] })], undefined],
    "stays during a transfer": [[twin({ transfer: aMove })], undefined],
    "stays if the spec mounts another": [[twin(), {}, "log"], undefined],
    "stays if the first is empty too": [
      [twin(), { node: [aHolder(1, [{ isEmpty: true }]), empty] }],
      undefined,
    ],
    "stays if two others have data": [
      [twin(), { volume: [aVolume(), aVolume({ id: "data@web", home: homeOn(3) })] }],
      undefined,
    ],
  },
);

table(
  "services that are deployed together to different nodes with data",
  ([given, service]: [VolumeInput, Service[]]) =>
    jointDuplicates(
      stateWithData({ service, volume: [aVolume(given)], node: [aHolder(1), aHolder(2)] }),
      service,
    ).map(({ warning }) => warning),
  {
    "leave the volume to the one at its home": [
      [{}, [on(2), on(1, "web")]],
      having([/listed as data@db$/]),
    ],
    "leave a new volume to the first": [
      [{ home: null }, [on(2), on(1, "web")]],
      having([/listed as data@web$/]),
    ],
  },
);

table(
  "the removal of a second volume of a name",
  (copy: VolumeCopyInput) =>
    planRemoval(
      stateWithData({
        volume: [aVolume(), twin(usedBy())],
        node: [aHolder(1), empty, aHolder(3, [copy])],
      }),
      "data@db",
      "",
    ).volume.discardedCopyIds,
  {
    "spares the copies of the first": [{}, ["copy2"]],
    "spares a container's own copy": [{ containers: ["c"] }, ["copy2"]],
  },
);
