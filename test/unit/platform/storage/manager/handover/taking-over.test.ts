import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import {
  checkRollback,
  checkServiceEdit,
  checkStackEdit,
} from "../../../../../../src/platform/storage/manager/handover/check-edit.ts";
import {
  gainedPaths,
  takeOver,
} from "../../../../../../src/platform/storage/manager/handover/take-over.ts";
import {
  aHost,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMount,
  aMounter,
  anonymous,
  aTaskOf,
  composed,
  imageDeclaring,
  type Mounting,
  ofShop,
  pending,
  scaledTo,
  specIn,
  stopped,
  usedBy,
} from "../volumes/mounting-services.ts";
import { db, deleting, running, yielding } from "../volumes/used-volumes.ts";

const newWriter = aMounter("shop_new");
const old = (given: Mounting = {}, mounts = ["data"]) => aMounter("shop_old", mounts, given);

table(
  "the paths that a service gains",
  ([had, wanted]: [string, string]) => gainedPaths(old({}, [had]), old({}, [wanted]).spec),
  {
    "lack one that it has": [["data", "data"], []],
    "lack a part of that": [["data", "data/sub"], []],
    "have the whole of a part": [["data/sub", "data"], ["data"]],
  },
);

table(
  "what another service yields to a new writer",
  ([other, isRemoved]: [Service, boolean]) => {
    const tx = stateWith({ service: [other] });
    takeOver(tx, newWriter, ["data"], new Map(isRemoved ? [[other.id, null]] : []));
    return tx.get("service", other.id)?.handover?.yielded;
  },
  {
    "its volume if it is going to be removed": [[old(), true], ["data"]],
    "nothing that it still wants": [[old(), false], undefined],
    "nothing that it has never had": [[old({}, ["log"]), true], undefined],
    "nothing while it is being deleted": [[old(deleting), true], undefined],
    "nothing if it is of another stack": [[aMounter("blog_db"), true], undefined],
  },
);

const leftBy = (service: Service, given: TaskInput = {}) => ({ task: [aTaskOf(service, given)] });
const owner = (source: string) => aMounter("shop_db", [aMount(source, { labels: ofShop })]);
const beside = (own: Service, given: TaskInput = {}) => ({
  service: [own],
  task: [aTaskOf(own, { id: "own", ...given }), aTaskOf(aMounter("blog_db"))],
});

table(
  "a new writer waits",
  (given: State) => takeOver(stateWith(given), newWriter, ["data"]).handover?.awaitedServiceIds,
  {
    "for the task of a removed service": [leftBy(old()), ["shop_old"]],
    "for a service that is being deleted": [running(old(deleting), {}), ["shop_old"]],
    "for one that has yielded": [running(old(yielding), {}), ["shop_old"]],
    "not for one that stays": [running(old(), {}), undefined],
    "not for a task that has ended": [leftBy(old(), stopped), undefined],
    "not for one with another volume": [leftBy(old({}, ["log"])), undefined],
    "not for one without a service": [leftBy(old(), { serviceId: "" }), undefined],
    "not for its own": [leftBy(newWriter), undefined],
    "not for a guest that writes beside the owner": [beside(owner("data")), undefined],
    "for a guest while the owner does not run": [beside(owner("data"), pending), ["blog_db"]],
    "for a guest while the owner only reads": [beside(owner("data:/data:ro")), ["blog_db"]],
    "for another stack with an equal claim": [beside(aMounter("shop_db")), ["blog_db"]],
  },
);

table(
  "a writer that gains a second volume",
  (awaitedServiceIds: string[]) =>
    takeOver(
      stateWith(leftBy(old())),
      aMounter("shop_new", ["data", "log:/log"], { service: { handover: { awaitedServiceIds } } }),
      ["log"],
    ).handover?.awaitedServiceIds,
  {
    "goes on waiting for the first": [["shop_old"], ["shop_old"]],
    "does not begin to wait for the first": [[], []],
  },
);

const declaring = aMounter("shop_new", [aMount("data", { labels: ofShop })]);
const ofBlog = { [stackLabel]: "blog" };
const blogs = (given: VolumeInput = {}) => ({ volume: [aVolume({ labels: ofBlog, ...given })] });

table(
  "the warnings for a change of one service",
  ([service, given]: [Service, State]) => checkServiceEdit(stateWithData(given), specIn(service)),
  {
    "name a writer of another stack": [
      [newWriter, running(aMounter("blog_db"))],
      having([/blog_db of stack blog writes too/]),
    ],
    "name a writer without a stack": [[newWriter, running(db)], having([/service db writes too/])],
    "name a twin in the same stack": [
      [newWriter, running(old())],
      having([/shop_old, which runs the same program/]),
    ],
    "omit one that is being deleted": [[newWriter, running(old(deleting))], []],
    "omit one without replicas": [[newWriter, running(old(scaledTo(0)))], []],
    "omit it for a service without replicas": [
      [aMounter("shop_new", ["data"], scaledTo(0)), running(old())],
      [],
    ],
    "leave services without stacks to themselves": [[aMounter("web"), running(db)], []],
    "are not repeated for a mount that it has": [[db, { service: [db, old()] }], []],
    "tell of the loss of its last mount": [
      [aMounter("db", []), running(db)],
      having([/no longer has volume data at .data: the data is left behind/]),
    ],
    "name no node for a volume without a home": [
      [aMounter("db", []), { service: [db], volume: [] }],
      having([/left behind in data;/]),
    ],
    "tell that it declares another stack's data": [
      [declaring, blogs(usedBy("blog_db"))],
      having([/has the data of stack blog/]),
    ],
    "do not once it has used that": [[declaring, blogs(usedBy("shop_new"))], []],
    "do not for an external volume": [[newWriter, blogs()], []],
    "do not for a volume without an owner": [[declaring, {}], []],
  },
);

const withVolume = { node: [aHost(1, imageDeclaring("/rows"))] };
const harmless = { warnings: [], changes: [] };
const redis = (name: string) => aMounter(name, ["/srv"], { image: "redis:7" });

table(
  "the check of a release",
  ([service, given]: [Service, State]) =>
    checkStackEdit(stateWithData(given), "shop", [specIn(service)], []),
  {
    "warns that an image's VOLUME is not kept": [
      [newWriter, withVolume],
      having({ warnings: [/begins without the data in .rows/], changes: [] }),
    ],
    "does not with Compose's meaning": [[old(composed), withVolume], harmless],
    "does not for a job": [[old({ spec: { replicatedJob: {} } }), withVolume], harmless],
    "counts data that is left behind as a change": [
      [old({}, ["log"]), running(old())],
      having({ changes: [/left behind in data/] }),
    ],
    "does not count data that is copied": [
      [
        aMounter("shop_db", ["rows"], composed),
        { service: [aMounter("shop_db", [""], composed)], node: [aHolderOf([anonymous])] },
      ],
      having({ warnings: [/is copied into its new mount there$/], changes: [] }),
    ],
    "refuses a second database server": [
      [redis("shop_db"), running(redis("blog_db"))],
      refused(/second database server/),
    ],
  },
);

table(
  "the rollback of a service to a volume",
  ([present, others]: [Service, Service[]]) => {
    const previousSpec = must(old().spec, "the spec");
    const service = { ...present, previousSpec };
    return checkRollback(stateWithData({ service: [service, ...others] }), service, previousSpec);
  },
  {
    "is refused while its successor holds the volume": [
      [old(yielding, []), [newWriter]],
      refused(/has handed volume data over to service shop_new: take the mount/),
    ],
    "passes once the successor has lost the mount": [
      [old(yielding, []), [aMounter("shop_new", [])]],
      accepted,
    ],
    "passes while the successor is being deleted": [
      [old(yielding, []), [aMounter("shop_new", ["data"], deleting)]],
      accepted,
    ],
    "passes if the two have only shared it": [[old({}, []), [newWriter]], accepted],
    "passes if it adds no mount": [[old(yielding), [newWriter]], accepted],
  },
);
