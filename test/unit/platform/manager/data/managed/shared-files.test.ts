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
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { planManagedVolumes } from "../../../../../../src/platform/manager/data/managed/plan-managed.ts";
import { withSharedFiles } from "../../../../../../src/platform/manager/data/managed/shared-files.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { aHolder, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";
import { aMounter, aTaskOf, aVolumeNamed, composed } from "../volumes/mounting-services.ts";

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
const written = (...keys: string[]) => ({ volume: keys.map((key) => aVolumeNamed(`shop_${key}`)) });

table(
  "the shared volumes of a release's writable files",
  ([services, state]: [Service[], State?]) => {
    const codec = messageCodec<CreateReleaseRequestInput, CreateReleaseRequest>(
      "CreateReleaseRequest",
    );
    const request = codec.decode(
      codec.encode({ stack: "shop", services: services.map(({ spec }) => ({ spec })) }),
    );
    return withSharedFiles(stateWith({ node: [], ...state }), request).services.map(
      ({ spec }) => sharedFilesIn(spec?.task?.container?.labels).get("/conf") ?? "",
    );
  },
  {
    "are one for two new services": [[[a, b]], [ofFile, ofFile]],
    "are none for different files": [[[a, mounting("b", "", "other")]], ["", ""]],
    "are none beside a reader": [[[a, mounting("b", "", "conf", "files")]], ["", ""]],
    "are none for services that have their own": [
      [[a, b], { service: [a, b] }],
      ["", ""],
    ],
    "are none for removed services with data": [
      [[a, b], written(ofA, `${ofB}-2`)],
      ["", ""],
    ],
    "give a new service the copy with data": [
      [[a, b, c], { service: [a, b], ...written(ofB) }],
      ["", "", ofB],
    ],
    "stay for the last service": [[[b], { service: [mounting("b", ofA)] }], [ofA]],
    "ignore the client's label": [[[mounting("b", ofA)]], [""]],
    "separate when one service mounts another file": [
      [[mounting("a", "", "other"), b], { service: [a, mounting("b", ofA)], ...written(ofA) }],
      [ofOther, ofA],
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
