import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceSpec } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { VolumeCopy } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import type { VolumeOptionsInput } from "../../../../../../src/gen/skep/VolumeOptions.ts";
import { createTask } from "../../../../../../src/manager/orchestrator/new-task.ts";
import { optionsDigestOf } from "../../../../../../src/model/volumes/driver-options.ts";
import { checkChangedDrivers } from "../../../../../../src/platform/storage/manager/volumes/changed-drivers.ts";
import { volumeWarnings } from "../../../../../../src/platform/wiring/manager/control/volume-warnings.ts";
import { aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aNamedService,
  aTaskSpecMounting,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../../support/tables.ts";
import { VolumeCluster } from "../../../../../support/volumes/volume-cluster.ts";

const plain = { labels: { "com.docker.stack.namespace": "shop" } };
const share = (device: string) => ({ ...plain, driverOptions: { type: "nfs", device } });
const plugin = (size: string) => ({ ...plain, driver: "disks", driverOptions: { size } });
const external = { state: "COPY_EXTERNAL" } as const;

interface Case {
  readonly before?: VolumeOptionsInput;
  readonly after: VolumeOptionsInput;
  /** On n1, with data unless it says otherwise. */
  readonly copy?: Partial<VolumeCopy>;
  readonly source?: string;
  readonly constraint?: string;
  readonly want?: RegExp;
}

const cases: Record<string, Case> = {
  "one share to another": { before: share(":/a"), after: share(":/b"), copy: external },
  "data to a share": { before: plain, after: share(":/a"), want: /on node n1 it has data/ },
  "data of a removed service to a share": { after: share(":/a"), want: /it has data/ },
  "data of a slot to a share": {
    after: share(":/a"),
    source: "{{.Service.Name}}-{{.Task.Slot}}",
    copy: { name: "db-2" },
    want: /volume db-2/,
  },
  "a slot of another service": {
    after: share(":/a"),
    source: "{{.Service.Name}}-{{.Task.Slot}}",
    copy: { name: "web-2" },
  },
  "data on a node that the service avoids": { after: share(":/a"), constraint: "node.id==n2" },
  "an old copy": { after: share(":/a"), copy: { state: "COPY_ASIDE" } },
  "options that were ignored all along": { before: share(":/a"), after: share(":/a") },
  "an empty volume to a share": { before: plain, after: share(":/a"), copy: { isEmpty: true } },
  "an empty volume of a container": {
    after: share(":/a"),
    copy: { isEmpty: true, containers: ["job"] },
    want: /it is in use/,
  },
  "a share to a plain volume": {
    before: share(":/a"),
    after: plain,
    copy: external,
    want: /on :\/a/,
  },
  "a share to an external volume": { before: share(":/a"), after: {}, copy: external },
  "a prepared share for a new stack": { after: plain, copy: external },
  "the options of a plugin": {
    before: plugin("1"),
    after: plugin("2"),
    copy: external,
    want: /plugin/,
  },
  "those of a removed volume": { before: plugin("1"), after: plugin("2"), copy: { name: "other" } },
  "a new name for the driver local": { before: plain, after: { ...plain, driver: "local" } },
};

describe("a change of a volume's driver or options", () => {
  for (const [name, { before, after, copy, source = "data", constraint, want }] of Object.entries(
    cases,
  )) {
    it(`is ${want ? "refused" : "allowed"}: ${name}`, async () => {
      const cluster = new VolumeCluster();
      await cluster.addCopy("n1", "data", copy);
      const specOf = (volume: VolumeOptionsInput) =>
        aServiceSpec({
          annotations: { name: "db" },
          task: {
            container: { image: "db", mounts: [{ type: "VOLUME", source, target: "/v", volume }] },
            placement: { constraints: constraint ? [constraint] : [] },
          },
        });
      const check = () =>
        checkChangedDrivers(
          cluster.view,
          { id: "s", spec: specOf(after) },
          before ? specOf(before) : null,
        );
      if (want) assert.throws(check, want);
      else assert.doesNotThrow(check);
    });
  }
});

describe("the volumes whose options nodes apply", () => {
  const specOf = (device: string, image = "db") =>
    aServiceSpec({
      annotations: { name: "db" },
      task: {
        container: {
          image,
          mounts: [{ type: "VOLUME", source: "data", target: "/v", volume: share(device) }],
        },
      },
    });

  it("are those of a new service", async () => {
    const cluster = new VolumeCluster();
    const { service } = await cluster.control.createService({ spec: specOf(":/a") });
    assert.deepEqual(service?.appliedVolumes, { sources: ["data"] });
  });

  it("are not those that an older version has stored, until they change", async () => {
    const cluster = new VolumeCluster();
    cluster.memory.seed("service", aService({ id: "s", spec: specOf(":/a") }));
    const afterUpdate = async (spec: ServiceSpec) => {
      const version = cluster.view.get("service", "s")?.meta?.version ?? null;
      const { service } = await cluster.control.updateService({
        serviceId: "s",
        version,
        spec,
        rollback: false,
        registryAuthFrom: "",
      });
      const context = { nowMs: 0, newId: () => "t" };
      const key = { slot: 1, nodeId: "" };
      return createTask(must(service, "a service"), key, "RUNNING", context).task.appliedVolumes;
    };
    assert.equal(await afterUpdate(specOf(":/a", "db:2")), undefined);
    assert.deepEqual(await afterUpdate(specOf(":/b")), { sources: ["data"] });
    assert.deepEqual(await afterUpdate(specOf(":/b", "db:3")), { sources: ["data"] });
  });
});

describe("the warning about a volume that a node has on a share", () => {
  const storage = { place: ":/a", optionsDigest: optionsDigestOf({ device: ":/a", type: "nfs" }) };
  const rows: [
    string,
    before: VolumeOptionsInput | undefined,
    after: VolumeOptionsInput,
    RegExp,
  ][] = [
    [
      "a new stack without options",
      undefined,
      plain,
      /^on node n1, volume data is on :\/a, and stays .* volume rm --cluster data`$/,
    ],
    ["one that declares it as external", undefined, {}, /^$/],
    ["one with the same options", undefined, share(":/a"), /^$/],
    ["one with others", undefined, share(":/b"), /no data is copied/],
    ["one with a template", undefined, share(":/{{.Service.Name}}"), /^$/],
    ["a change from that share", share(":/a"), share(":/b"), /^$/],
    ["a change from one that was ignored", share(":/b"), share(":/c"), /no data is copied/],
    ["options that are still ignored", share(":/b"), share(":/b"), /and keeps them/],
  ];
  for (const [name, before, after, want] of rows) {
    it(`for ${name}`, async () => {
      const cluster = new VolumeCluster();
      await cluster.addCopy("n1", "data", { ...external, storage });
      const specOf = (volume: VolumeOptionsInput) =>
        aServiceSpec({
          task: {
            container: { mounts: [{ type: "VOLUME", source: "data", target: "/v", volume }] },
          },
        });
      if (before) cluster.memory.seed("service", aService({ id: "s", spec: specOf(before) }));
      const service = { id: "s", spec: specOf(after) };
      assert.match(
        volumeWarnings(cluster.view, service, before ? specOf(before) : null).join("\n"),
        want,
      );
    });
  }
});

table(
  "the change of an empty volume to a share",
  (task: TaskInput) =>
    checkChangedDrivers(
      stateWith({
        node: [aHolder(1, [{ isEmpty: true }])],
        task: [aTask({ spec: aTaskSpecMounting("data"), ...task })],
      }),
      aNamedService("db", { task: aTaskSpecMounting("data", { volume: share(":/a") }) }),
      null,
    ),
  {
    "is refused while a task mounts it": [{}, refused(/it is in use/)],
    "is allowed once that task has ended": [{ status: { state: "SHUTDOWN" } }, accepted],
    "is allowed beside a task with another volume": [
      { spec: aTaskSpecMounting("other") },
      accepted,
    ],
  },
);
