import {
  managedVolumeKey,
  sharedFilesIn,
  sharedFilesLabels,
} from "../../../../../../src/api/syntax/managed-volume.ts";
import type {
  CreateReleaseRequest,
  CreateReleaseRequestInput,
} from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { ServiceSpec, ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import {
  withJoinedVolumes,
  withWrittenJoins,
} from "../../../../../../src/model/managed/joined-files.ts";
import { nameOf } from "../../../../../../src/model/object-name.ts";
import { unsharedFileProblems } from "../../../../../../src/platform/problems/manager/detection/unshared-files.ts";
import { checkSharedFiles } from "../../../../../../src/platform/storage/manager/managed/check-files.ts";
import { planManagedVolumes } from "../../../../../../src/platform/storage/manager/managed/plan-managed.ts";
import {
  withJoinedFiles,
  withJoinsKept,
  withSharedFiles,
} from "../../../../../../src/platform/storage/manager/managed/shared-files.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { aHolder, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../../support/tables.ts";
import { aMounter, aTaskOf, aVolumeNamed, composed, specIn } from "../volumes/mounting-services.ts";

const [ofFile, ofOther] = [managedVolumeKey("shared", "conf"), managedVolumeKey("shared", "other")];
const [ofA, ofB] = [managedVolumeKey("a", "/conf"), managedVolumeKey("b", "/conf")];
const mounting = (key: string, sharedKey = "", file = "conf", use = "files-rw") =>
  aMounter(`shop_${key}`, [], {
    labels: {
      ...composed.labels,
      ...sharedFilesLabels(new Map(sharedKey ? [["/conf", sharedKey]] : [])),
    },
    secrets: [{ secretName: `shop_${file}`, file: { name: `${use}:/conf` } }],
  });
const [a, b, c] = [mounting("a"), mounting("b"), mounting("c")];
const withSpec = (service: Service, fields: ServiceSpecInput) =>
  completeObject("service", { ...service, spec: { ...service.spec, ...fields } });
const reader = mounting("b", "", "conf", "files");
const job = withSpec(c, { replicated: null, replicatedJob: { totalCompletions: 1 } });
const spreading = (service: Service) =>
  withSpec(service, {
    replicated: { replicas: 2 },
    task: { ...service.spec?.task, placement: { maxReplicasPerNode: 1 } },
  });
const spread = spreading(a);
const written = (...keys: string[]) => ({ volume: keys.map((key) => aVolumeNamed(`shop_${key}`)) });

table(
  "the shared volumes of a release's writable files",
  ([services, state, replaced = []]: [Service[], State?, string[]?]) => {
    const codec = messageCodec<CreateReleaseRequestInput, CreateReleaseRequest>(
      "CreateReleaseRequest",
    );
    const request = codec.decode(
      codec.encode({ stack: "shop", services: services.map(({ spec }) => ({ spec })) }),
    );
    const view = stateWith({ node: [], ...state });
    const steps = withSharedFiles(view, request).services.map((step) => ({
      ...step,
      before: replaced.includes(nameOf(step)) ? mounting("old", "", "old").spec : null,
    }));
    return withJoinedFiles(view, request, steps).map(
      ({ spec }) => sharedFilesIn(spec?.task?.container?.labels).get("/conf") ?? "",
    );
  },
  {
    "are one for two new services": [[[a, b]], [ofFile, ofFile]],
    "are their own for different files": [[[a, mounting("b", "", "other")]], [ofA, ofB]],
    "include a reader": [[[a, reader]], [ofFile, ofFile]],
    "include a job": [[[a, job]], [ofFile, ofFile]],
    "are none for readers alone": [[[reader]], [""]],
    "are none for replicas that must spread": [[[spread]], [""]],
    "leave a running reader and job alone": [
      [[a, reader, job], { service: [a, reader, job], ...written(ofA) }],
      ["", "", ""],
    ],
    "take in a reader and a job that are replaced": [
      [[a, reader, job], { service: [a, reader, job], ...written(ofA) }, ["shop_b", "shop_c"]],
      ["", ofA, ofA],
    ],
    "take in the replicas of a service that is replaced": [
      [[a], { service: [a], ...written(ofA) }, ["shop_a"]],
      [ofA],
    ],
    "take in the replicas that a deploy adds": [
      [[withSpec(a, { replicated: { replicas: 2 } })], { service: [a] }],
      [ofA],
    ],
    "merge no replicas that have data": [
      [[a], { service: [a], ...written(`${ofA}-2`) }, ["shop_a"]],
      [""],
    ],
    "merge no services that are replaced": [
      [[a, b], { service: [a, b] }, ["shop_a", "shop_b"]],
      [ofA, ofB],
    ],
    "stay for the reader of a removed writer": [
      [[reader], { service: [mounting("b", ofA, "conf", "files")], ...written(ofA) }, ["shop_b"]],
      [ofA],
    ],
    "end when the last writer gets :ro": [
      [[reader], { service: [mounting("b", ofA)], ...written(ofA) }],
      [""],
    ],
    "are none for services that have their own": [
      [[a, b], { service: [a, b] }],
      ["", ""],
    ],
    "stay apart for removed services with data": [
      [[a, b], written(ofA, `${ofB}-2`)],
      [ofA, ""],
    ],
    "give a new service the copy with data": [
      [[a, b, c], { service: [a, b], ...written(ofB) }],
      ["", "", ofB],
    ],
    "stay for the last service": [[[b], { service: [mounting("b", ofA)] }], [ofA]],
    "ignore the client's label": [[[mounting("b", ofA)]], [ofB]],
    "separate when one service mounts another file": [
      [[mounting("a", "", "other"), b], { service: [a, mounting("b", ofA)], ...written(ofA) }],
      [ofOther, ofA],
    ],
  },
);

const keyIn = (spec: ServiceSpec | null) =>
  sharedFilesIn(spec?.task?.container?.labels).get("/conf") ?? "";
const [joinedA, joinedReader] = [mounting("a", ofA), mounting("b", ofA, "conf", "files")];
const readingA = mounting("a", "", "conf", "files");

table(
  "the shared volumes in a stack's rollback to before the sharing",
  ([restored, state]: [Service[], State]) => {
    const steps = restored.map(({ id, spec }) => ({ name: id, spec }));
    const release = completeObject("release", { steps });
    return withJoinsKept(stateWith({ node: [], ...state }), release.steps).map(({ spec }) =>
      keyIn(spec),
    );
  },
  {
    "stay for writers and readers": [
      [[a, reader], { service: [joinedA, joinedReader] }],
      [ofA, ofA],
    ],
    "take in no mount that has not joined": [
      [[a, reader], { service: [joinedA, reader] }],
      [ofA, ""],
    ],
    "end for another file": [[[mounting("a", "", "other")], { service: [joinedA] }], [""]],
    "end for replicas that must spread": [[[spread], { service: [joinedA] }], [""]],
    "end when the last writer gets :ro": [
      [[readingA, reader], { service: [joinedA, joinedReader], ...written(ofA) }],
      ["", ""],
    ],
    "stay for the reader of a removed writer": [
      [[reader], { service: [joinedA, joinedReader], ...written(ofA) }],
      [ofA],
    ],
  },
);

table(
  "the shared volume in a service's rollback, and in an undo",
  ([restored, current, isWritten]: [Service, Service, boolean]) => {
    const kept = { volumes: isWritten ? [{ name: `shop_${ofA}` }] : [] };
    return [
      withJoinedVolumes(specIn(restored), current.spec),
      withWrittenJoins(specIn(restored), completeObject("service", { ...current, kept })),
    ].map(keyIn);
  },
  {
    "stays for a writer with data": [
      [a, joinedA, true],
      [ofA, ofA],
    ],
    "stays without data only in a rollback": [
      [a, joinedA, false],
      [ofA, ""],
    ],
    "stays for a reader only in a rollback": [
      [reader, joinedReader, true],
      [ofA, ""],
    ],
    "ends with :ro": [
      [readingA, joinedA, true],
      ["", ""],
    ],
  },
);

const sharers = [mounting("a", ofFile), mounting("b", ofFile)];
const copy = { name: `shop_${ofFile}` };

table(
  "a shared file that two nodes report at once",
  (second: TaskInput) => {
    const view = stateWith({
      service: sharers,
      node: [aHolder(1, [copy]), aHolder(2, [copy])],
      task: sharers.map((service, index) =>
        aTaskOf(service, {
          id: service.id,
          nodeId: `node${index + 1}`,
          ...(index === 1 && second),
        }),
      ),
    });
    return sharers.map((service) => planManagedVolumes(view, service).tasks[0]?.desiredState);
  },
  {
    "gets one node": [{}, ["RUNNING", "SHUTDOWN"]],
    "stays with the task that has it": [{ kept: { volumes: [copy] } }, ["SHUTDOWN", "RUNNING"]],
  },
);

const [writer, other] = [mounting("a", ofFile), mounting("b", ofFile, "conf", "files")];
const everywhere = (service: Service) => withSpec(service, { replicated: null, global: {} });
const on = (service: Service, node: number) =>
  withSpec(service, {
    task: { ...service.spec?.task, placement: { constraints: [`node.id==node${node}`] } },
  });

table(
  "an edit of the services that share a file",
  ([before, after, isWritten = true]: [Service[], Service[], boolean?]) => {
    const view = stateWith({ node: [aHolder(1, isWritten ? [copy] : []), aHolder(2, [])] });
    const specsOf = (services: Service[]) => services.flatMap(({ spec }) => spec ?? []);
    checkSharedFiles(view, { before: specsOf(before), after: specsOf(after), isWholeStack: true });
  },
  {
    "may add a reader": [[[writer], [writer, other]], accepted],
    "may not add a global one": [
      [[writer], [writer, everywhere(other)]],
      refused(/shop_b .* several nodes/),
    ],
    "may add it if the file is not written": [
      [[writer], [writer, everywhere(other)], false],
      accepted,
    ],
    "may add it on one node": [[[writer], [writer, on(everywhere(other), 1)]], accepted],
    "may keep it": [
      [
        [writer, everywhere(other)],
        [writer, everywhere(other)],
      ],
      accepted,
    ],
    "may leave the file to a global service": [[[], [everywhere(writer)]], accepted],
    "may leave it to a global job": [
      [[], [withSpec(writer, { replicated: null, globalJob: {} })]],
      accepted,
    ],
    "may let a lone global service spread again": [
      [[on(everywhere(writer), 1)], [everywhere(writer)]],
      accepted,
    ],
    "may not spread the replicas": [[[writer], [spreading(writer)]], refused(/different nodes/)],
    "may not part them": [
      [
        [writer, other],
        [on(writer, 1), on(other, 2)],
      ],
      refused(/no node in common with shop_b/),
    ],
    "may move them together": [
      [
        [on(writer, 1), on(other, 1)],
        [on(writer, 2), on(other, 2)],
      ],
      accepted,
    ],
  },
);

table(
  "a global reader that is deployed on the written file of a removed stack",
  (state: State) => {
    const view = stateWith({ node: [aHolder(1, [copy]), aHolder(2, [])], ...state });
    const after = [writer, everywhere(other)].flatMap(({ spec }) => spec ?? []);
    checkSharedFiles(view, { before: [], after, isWholeStack: true });
  },
  {
    "returns to copies on several nodes": [
      { ...written(ofFile), node: [aHolder(1, [copy]), aHolder(2, [copy])] },
      accepted,
    ],
    "is refused if the stack had one file": [written(ofFile), refused(/several nodes/)],
  },
);

table(
  "the problem of a service that alone mounts a file",
  ([service, state]: [Service, State]) => {
    const view = stateWith({
      node: [aHolder(1, []), aHolder(2, [])],
      service: [service],
      ...state,
    });
    return unsharedFileProblems(view, service)[0]?.text ?? "";
  },
  {
    "is a copy for each node": [
      [everywhere(writer), written(ofFile)],
      /\/conf: it runs on several/,
    ],
    "is that also without the label, as from an earlier release": [
      [everywhere(a), written(ofA)],
      /\/conf: it runs on several/,
    ],
    "is a copy for each replica": [
      [spread, written(`${ofA}-2`)],
      /\/conf: each replica has its own/,
    ],
    "is none while no node's copy is written": [[everywhere(writer), {}], ""],
    "is none while no replica's copy is written": [[spread, {}], ""],
    "is none on one node": [[on(everywhere(writer), 1), written(ofFile)], ""],
    "is none with one replica": [[a, written(ofA, `${ofA}-2`)], ""],
  },
);
