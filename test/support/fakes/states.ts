import { routesLabel } from "../../../src/api/syntax/service-labels.ts";
import { stackLabel } from "../../../src/api/syntax/stack-label.ts";
import type { MountInput } from "../../../src/gen/skep/Mount.ts";
import type { Node, NodeInput } from "../../../src/gen/skep/Node.ts";
import type { NodeDescriptionInput } from "../../../src/gen/skep/NodeDescription.ts";
import type { Service, ServiceInput } from "../../../src/gen/skep/Service.ts";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../../src/gen/skep/TaskSpec.ts";
import type { Volume, VolumeInput } from "../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../src/gen/skep/VolumeCopy.ts";
import { featureNames } from "../../../src/model/features/features.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { type InputOf, type TableName, tableNames } from "../../../src/store/objects.ts";
import type { Transaction } from "../../../src/store/store-view.ts";
import { aCluster, aNode, aService, aServiceSpec, aTaskSpec } from "./builders.ts";
import { createMemoryStore } from "./memory-proposer.ts";

/** The objects of a store, by table. */
export type State = { readonly [T in TableName]?: readonly InputOf[T][] };

/** A transaction on these objects, and by default on a plain cluster. */
export function stateWith(given: State = {}): Transaction {
  const { store, seed } = createMemoryStore();
  const all: State = { cluster: [aCluster()], ...given };
  for (const name of tableNames) seed(name, ...(all[name] ?? []));
  return store.begin();
}

export const down = { status: { state: "DOWN" } } as const;

/** Node `nodeN` on host `hostN`, with all features of this version. */
export function aHost(
  n: number,
  description: NodeDescriptionInput = {},
  given: NodeInput = {},
): Node {
  return aNode({
    id: `node${n}`,
    description: { hostname: `host${n}`, features: [...featureNames], ...description },
    ...given,
  });
}

/** Such a node with copies. By default, one is the active `copyN` of the volume `data`. */
export function aHolder(n: number, copies: VolumeCopyInput[] = [{}], given: NodeInput = {}): Node {
  const usual = { id: `copy${n}`, name: "data", state: "COPY_ACTIVE" } as const;
  return aHost(
    n,
    {
      volumes: {
        address: `10.77.0.${n}:7947`,
        freeBytes: 2 ** 30,
        copies: copies.map((copy) => ({ ...usual, ...copy })),
      },
    },
    given,
  );
}

/** The volume `data`, whose home is `copy1` on `node1`. */
export function aVolume(given: VolumeInput = {}): Volume {
  return completeObject("volume", {
    id: "data",
    name: "data",
    home: { nodeId: "node1", copyId: "copy1", hostname: "host1" },
    ...given,
  });
}

/** Like `stateWith`, and by default with that volume, its node, an empty `node2`, and a repository. */
export function stateWithData(given: State = {}): Transaction {
  const repository = { id: "r", spec: { location: "/backups" } };
  return stateWith({
    cluster: [aCluster({ repository })],
    node: [aHolder(1), aHolder(2, [])],
    volume: [aVolume()],
    ...given,
  });
}

export function aTaskSpecMounting(source: string, mount: MountInput = {}): TaskSpec {
  return aTaskSpec({
    container: { image: "db:1", mounts: [{ type: "VOLUME", source, target: "/data", ...mount }] },
  });
}

/** A service whose id is its name. One such as `shop_db` belongs to that stack. */
export function aNamedService(
  name: string,
  spec: ServiceSpecInput = {},
  given: ServiceInput = {},
): Service {
  const stack = /^(.+)_/.exec(name)?.[1];
  const labels = { ...(stack && { [stackLabel]: stack }), ...spec.annotations?.labels };
  return aService({
    id: name,
    spec: aServiceSpec({ ...spec, annotations: { name, labels } }),
    ...given,
  });
}

export function aRoutedService(name: string, routes: string, given: ServiceInput = {}): Service {
  return aNamedService(name, { annotations: { labels: { [routesLabel]: routes } } }, given);
}

/** A secret or config. */
export function aFile(name: string, text = "") {
  return { id: `id-${name}`, spec: { annotations: { name }, data: Buffer.from(text) } };
}
