import { managedLabel } from "../../../../../../src/api/syntax/managed-volume.ts";
import type { StrainInput } from "../../../../../../src/gen/skep/Strain.ts";
import { pressureProblems } from "../../../../../../src/platform/problems/manager/detection/pressure-problems.ts";
import { spareVolumeProblems } from "../../../../../../src/platform/problems/manager/detection/spare-volumes.ts";
import { subnetProblems } from "../../../../../../src/platform/problems/manager/detection/subnet-problems.ts";
import { aNetwork } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aNamedService,
  aRoutedService,
  aVolume,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

table(
  "the strain of a host",
  (strain: StrainInput) => pressureProblems(stateWith(), aHost(1, { strains: { list: [strain] } })),
  {
    "may be its load": [
      { kind: "node-load" },
      having([{ id: "node/node1/node-load", text: /host1 is overloaded/ }]),
    ],
    "may be a full disk": [{ kind: "disk-use" }, having([{ text: /skep system df/ }])],
    "names a growing volume and its stack": [
      { kind: "disk-filling", volume: "data", stack: "shop" },
      having([{ stack: "shop", text: /volume data grows most/ }]),
    ],
    "is ignored if its kind is unknown": [{ kind: "heat" }, []],
  },
);

const routedTo = (subnet: string) => ({ node: [aHost(1, { routes: { subnets: [subnet] } })] });
const service = [aNamedService("web", { task: { networks: [{ target: "network1" }] } })];
const ingress = [aNetwork({ spec: { ...aNetwork().spec, ingress: true } })];

table(
  "a network that may hide a host's route",
  (given: State) =>
    [
      ...subnetProblems(stateWith({ network: [aNetwork()], ...routedTo("10.0.1.0/24"), ...given })),
    ].flat().length,
  {
    "is a problem if a service uses it": [{ service }, 1],
    "is none while it is unused": [{}, 0],
    "is none without an overlap": [{ service, ...routedTo("10.0.2.0/24") }, 0],
    "is one as the ingress of a site": [
      { network: ingress, service: [aRoutedService("web", "a.test:80")] },
      1,
    ],
  },
);

const [name, labels] = ["data.0123456789ab", { [managedLabel]: "/data" }];

table(
  "a spare volume from before the upgrade",
  (given: State) =>
    spareVolumeProblems(stateWith({ node: [aHolder(1, [{ name, labels }])], ...given })),
  {
    "is a problem while nothing uses it": [
      { volume: [aVolume({ id: name, name })] },
      having([{ name, text: /to \/data, .* other data in data:/ }]),
    ],
    "is none once a service mounts it": [
      { volume: [aVolume({ id: name, name, users: [{ service: "db" }] })] },
      [],
    ],
    "is not known by its name alone": [{ node: [aHolder(1, [{ name }])] }, []],
    "is not known by its label alone": [{ node: [aHolder(1, [{ labels }])] }, []],
  },
);
